import { expect, it } from 'vitest'
import { marksOf } from './marks.ts'

const BOXES = [{ id: 'vm/web' }, { id: 'vm/db', addresses: ['10.1.0.3'] }]
const steps = [{ subject: 'security-group/db', passes: false, message: '' }]

it.for([
  ['db', 'passes', 'blocked'],
  ['10.1.0.3', 'passes', 'blocked'],
  ['192.0.2.1', 'blocked', undefined],
] as const)('marks a blocked trace to %s', ([to, web, db]) => {
  const marks = marksOf(BOXES, { arrives: false, steps }, { from: 'web', to })
  expect([marks.get('vm/web'), marks.get('vm/db')]).toEqual([web, db])
})
