import { describe, expect, it } from 'vitest'
import { isPlaceholder } from './placeholder.ts'

describe('isPlaceholder', () => {
  it.each([
    'To Be Filled By O.E.M.',
    'Default string',
    'None',
    '0123456789',
    '00000000-0000-0000-0000-000000000000',
    'FFFFFFFF-FFFF-FFFF-FFFF-FFFFFFFFFFFF',
    '03000200-0400-0500-0006-000700080009',
    '0000000000000000',
  ])('treats "%s" as a vendor placeholder', (text) => expect(isPlaceholder(text)).toBe(true))
  it.each(['7XK2M04', 'Dell Inc.', '4c4c4544-0058-4b10-8032-b7c04f4d3034', 'X11DPi-N'])(
    'treats "%s" as a real value',
    (text) => expect(isPlaceholder(text)).toBe(false),
  )
})
