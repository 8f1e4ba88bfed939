import { expect, it } from 'vitest'
import { createMultimap } from './multimap.ts'

it('a multimap keeps a value until its last reference is removed, and a trial copy counts references independently', () => {
  const ports = createMultimap<number>()
  for (let count = 0; count < 3; count++) ports.update('n1', 7_000, 1)
  const trial = ports.forTrial()
  trial.update('n1', 7_000, 1)

  const leave = (from: typeof ports) => {
    from.update('n1', 7_000, -1)
    return from.get('n1').size
  }

  expect([trial, trial, trial, trial].map(leave)).toEqual([1, 1, 1, 0])
  expect([ports, ports, ports].map(leave)).toEqual([1, 1, 0])
})
