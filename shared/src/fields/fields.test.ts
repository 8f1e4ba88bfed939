import { describe, expect, it } from 'vitest'
import { expandEnumNames, findFieldProblem, findMissingUnit } from './index.ts'

const VM = 'keelson.v1.VirtualMachineSpec'
const POLICY = 'keelson.v1.PlacementPolicy'

describe('message validation', () => {
  it.each([
    [VM, { compute: { vcpus: 2, memoryBytes: '4294967296' }, runPolicy: 'halted' }, undefined],
    [VM, { run_policy: 'RUN_POLICY_ALWAYS', priority: 5 }, undefined],
    [VM, { compte: {} }, 'compte is not known; did you mean "compute"?'],
    [VM, { runPolicy: 'haltd' }, 'runPolicy is the text "haltd"; did you mean "halted"?'],
    [
      VM,
      { runPolicy: 99 },
      'runPolicy is 99; there are always, halted, manual, rerun-on-failure, once',
    ],
    [VM, { compute: { vcpus: 2.5 } }, 'compute.vcpus is 2.5, not a whole number'],
    [VM, { compute: { vcpus: -1 } }, 'compute.vcpus is -1, not a number from 0 to 4294967295'],
    [
      VM,
      { compute: { memoryBytes: '4GiB' } },
      'compute.memoryBytes is the text "4GiB", not a number: write 4294967296',
    ],
    [VM, { compute: { memoryBytes: 1e30 } }, /^compute.memoryBytes is 1e\+30, not a number from/],
    [
      VM,
      { disks: [{ volume: 'a', newVolume: {} }] },
      'disks[0] has volume and newVolume: only one of them is possible',
    ],
    [VM, null, 'the document is empty'],
    [VM, { priority: '1e3' }, 'priority is the text "1e3", not a number in digits alone'],
    [
      POLICY,
      { updatedAt: 'monday' },
      'updatedAt is the text "monday", not a time such as 2026-05-01T13:37:00Z',
    ],
    [POLICY, { updatedAt: '2026-05-01T13:37:00Z' }, undefined],
    [VM, { disks: [null] }, 'disks[0] is empty'],
    [VM, { compute: null }, undefined],
    [POLICY, { weights: { space: 'many' } }, 'weights.space is the text "many", not a number'],
    [POLICY, { guarantees: { a: 1 } }, 'guarantees is a mapping, not a list'],
    [POLICY, { scope: 'storage-class', weights: { space: 0.5 } }, undefined],
  ])('checks a %s with the fields %j, and reports the problem: %s', (message, value, problem) => {
    const found = findFieldProblem(message, value)
    if (problem instanceof RegExp) expect(found).toMatch(problem)
    else expect(found).toBe(problem)
  })
})

it.each(['rerun-on-failure', 'RERUN_ON_FAILURE', 'RerunOnFailure'])(
  'accepts the enum value %s',
  (runPolicy) => {
    expect(findFieldProblem(VM, { runPolicy })).toBeUndefined()
    expect(expandEnumNames(VM, { runPolicy })).toEqual({
      runPolicy: 'RUN_POLICY_RERUN_ON_FAILURE',
    })
  },
)

it('expands short enum names to their protobuf names at any depth', () => {
  const policy = {
    scope: 'storage-class',
    name: 'cluster',
    guarantees: [{ mode: 'enforce', failureDomain: 'warn' }, { mode: 2 }],
  }

  expect(expandEnumNames(POLICY, policy)).toEqual({
    scope: 'POLICY_SCOPE_STORAGE_CLASS',
    name: 'cluster',
    guarantees: [
      { mode: 'GUARANTEE_MODE_ENFORCE', failureDomain: 'warn' },
      { mode: 'GUARANTEE_MODE_WARN' },
    ],
  })
})

it.each([
  [{ compute: { memoryBytes: 4 } }, /^memoryBytes: 4 has no unit.*did you mean 4GiB\?$/],
  [{ compute: { memory_bytes: '2048' } }, /did you mean 2048MiB/],
  [{ disks: [{ newVolume: { spec: { sizeBytes: 20 } } }] }, /^sizeBytes: .*did you mean 20GiB/],
  [{ disks: [{ newVolume: { spec: { sizeBytes: 4096 } } }] }, /^$/],
  [{ disks: [{ newVolume: { spec: { sizeBytes: '1KiB' } } }] }, /^$/],
  [{ compute: { memoryBytes: 0 } }, /^$/],
])('suggests a unit only if a size in the VM spec %j seems to lack one', (spec, problem) => {
  expect(findMissingUnit(VM, spec) ?? '').toMatch(problem)
})
