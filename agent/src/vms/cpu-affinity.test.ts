import { expect, it } from 'vitest'
import { threadCpus } from './cpu-affinity.ts'

const FIRST = [0, 1]
const SECOND = [2, 3]

it.each([
  ['an unbound VM', [], 0, [1, 2, 3, 4]],
  ['a vCPU in the first half of a spread VM', [FIRST, SECOND], 1 / 4, [1]],
  ['a vCPU in the second half', [FIRST, SECOND], 2 / 4, SECOND],
  ['the emulator of a spread VM', [FIRST, SECOND], Number.NaN, [1, 2, 3]],
  ['a VM whose NUMA node has only dedicated CPUs', [[0]], 0, [1, 2, 3, 4]],
])('chooses CPUs for %s', (_, cells, position, expected) => {
  expect(threadCpus([1, 2, 3, 4], cells, position)).toEqual(expected)
})
