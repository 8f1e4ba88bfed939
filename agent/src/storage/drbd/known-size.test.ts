import { expect, it } from 'vitest'
import { matchesLastKnownSize } from './known-size.ts'

it('is in doubt about a disk that the tools have never seen, and nothing fails aside', async () => {
  expect(await matchesLastKnownSize(1_048_575, '/dev/null')).toBe(false)
})
