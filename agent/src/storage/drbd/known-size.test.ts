import { expect, it } from 'vitest'
import { matchesLastKnownSize } from './known-size.ts'

it("matchesLastKnownSize returns false, without an error, for a disk whose size DRBD's tools never recorded", async () => {
  expect(await matchesLastKnownSize(1_048_575, '/dev/null')).toBe(false)
})
