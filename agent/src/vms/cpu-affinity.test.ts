import { expect, it } from 'vitest'
import { threadCpus } from './cpu-affinity.ts'

const FIRST = [0, 1]
const SECOND = [2, 3]

it.each([
  ['a VM without NUMA binding', [], 0, [1, 2, 3, 4]],
  ['a vCPU in the first half of a VM on two NUMA nodes', [FIRST, SECOND], 1 / 4, [1]],
  ['a vCPU in the second half of a VM on two NUMA nodes', [FIRST, SECOND], 2 / 4, SECOND],
  ['the emulator thread of a VM on two NUMA nodes', [FIRST, SECOND], Number.NaN, [1, 2, 3]],
  ['a VM whose NUMA node has only dedicated CPUs', [[0]], 0, [1, 2, 3, 4]],
])(
  'a QEMU thread gets the usable CPUs of its NUMA nodes, or all usable CPUs if there are none: %s',
  (_, cells, position, expected) => {
    expect(threadCpus([1, 2, 3, 4], cells, position)).toEqual(expected)
  },
)
