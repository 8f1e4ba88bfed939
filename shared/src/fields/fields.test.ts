import { describe, expect, it } from 'vitest'
import { findFieldProblem, withFullWords } from './index.ts'

const MACHINE = 'keelson.v1.VirtualMachineSpec'
const POLICY = 'keelson.v1.PlacementPolicy'

describe('what is wrong with a message', () => {
  it.each([
    [MACHINE, { compute: { vcpus: 2, memoryBytes: '4294967296' }, runPolicy: 'halted' }, undefined],
    [MACHINE, { run_policy: 'RUN_POLICY_ALWAYS', priority: 5 }, undefined],
    [MACHINE, { compte: {} }, 'compte is not known; did you mean "compute"?'],
    [MACHINE, { runPolicy: 'haltd' }, 'runPolicy is the text "haltd"; did you mean "halted"?'],
    [
      MACHINE,
      { runPolicy: 99 },
      'runPolicy is 99; there are always, halted, manual, rerun-on-failure, once',
    ],
    [MACHINE, { compute: { vcpus: 2.5 } }, 'compute.vcpus is 2.5, not a whole number'],
    [MACHINE, { compute: { vcpus: -1 } }, 'compute.vcpus is -1, not a number from 0 to 4294967295'],
    [
      MACHINE,
      { compute: { memoryBytes: '4GiB' } },
      'compute.memoryBytes is the text "4GiB", not a number: write 4294967296',
    ],
    [
      MACHINE,
      { compute: { memoryBytes: 1e30 } },
      /^compute.memoryBytes is 1e\+30, not a number from/,
    ],
    [
      MACHINE,
      { disks: [{ volume: 'a', newVolume: {} }] },
      'disks[0] has volume and newVolume: only one of them is possible',
    ],
    [MACHINE, null, 'the document is empty'],
    [MACHINE, { priority: '1e3' }, 'priority is the text "1e3", not a number in digits alone'],
    [
      POLICY,
      { updatedAt: 'monday' },
      'updatedAt is the text "monday", not a time such as 2026-05-01T13:37:00Z',
    ],
    [POLICY, { updatedAt: '2026-05-01T13:37:00Z' }, undefined],
    [MACHINE, { disks: [null] }, 'disks[0] is empty'],
    [MACHINE, { compute: null }, undefined],
    [POLICY, { weights: { space: 'many' } }, 'weights.space is the text "many", not a number'],
    [POLICY, { guarantees: { a: 1 } }, 'guarantees is a mapping, not a list'],
    [POLICY, { scope: 'storage-class', weights: { space: 0.5 } }, undefined],
  ])('%s %j: %s', (message, value, problem) => {
    const found = findFieldProblem(message, value)
    if (problem instanceof RegExp) expect(found).toMatch(problem)
    else expect(found).toBe(problem)
  })
})

it.each(['rerun-on-failure', 'RERUN_ON_FAILURE', 'RerunOnFailure'])(
  'accepts the enum value %s',
  (runPolicy) => {
    expect(findFieldProblem(MACHINE, { runPolicy })).toBeUndefined()
    expect(withFullWords(MACHINE, { runPolicy })).toEqual({
      runPolicy: 'RUN_POLICY_RERUN_ON_FAILURE',
    })
  },
)

it('short words become those of the contract, wherever they stand', () => {
  const policy = {
    scope: 'storage-class',
    name: 'cluster',
    guarantees: [{ mode: 'enforce', failureDomain: 'warn' }, { mode: 2 }],
  }
  expect(withFullWords(POLICY, policy)).toEqual({
    scope: 'POLICY_SCOPE_STORAGE_CLASS',
    name: 'cluster',
    guarantees: [
      { mode: 'GUARANTEE_MODE_ENFORCE', failureDomain: 'warn' },
      { mode: 'GUARANTEE_MODE_WARN' },
    ],
  })
})
