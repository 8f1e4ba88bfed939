import { RunPolicy } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import type { KubeVirtVm } from './objects.ts'
import { toRunPolicy } from './strategy.ts'
import { diskClaims, explicitSize, instanceTypeName } from './template.ts'

const vm = (spec: object, more: object = {}): KubeVirtVm => ({
  metadata: { name: 'node-1' },
  spec: { template: { spec: { ...spec } }, ...more },
})

it.each([
  [{ cpu: { cores: 2, sockets: 2 }, memory: { guest: '4Gi' } }, { guest: 4 }, { guest: '4Gi' }],
  [{ resources: { requests: { memory: '2Gi' } } }, { guest: 1 }, { guest: '2Gi' }],
  [
    {
      cpu: { dedicatedCpuPlacement: true },
      memory: { guest: '1Gi', hugepages: { pageSize: '2Mi' } },
    },
    { guest: 1, dedicatedCPUPlacement: true },
    { guest: '1Gi', hugepages: { pageSize: '2Mi' } },
  ],
])(
  'reads the CPU count and memory size from the KubeVirt domain spec %o',
  (domain, cpu, memory) => {
    expect(explicitSize(vm({ domain }))).toEqual({ cpu, memory })
  },
)

it('reads the instance type name of a VM that does not specify CPU and memory itself', () => {
  const typed = vm({ domain: { devices: {} } }, { instancetype: { name: 'u1.small' } })
  expect([instanceTypeName(typed), explicitSize(typed)]).toEqual(['u1.small', undefined])
  expect(instanceTypeName(vm({}))).toBeUndefined()
})

it("reads a VM's disk claims and run policy", () => {
  const volumes = [
    { name: 'root', dataVolume: { name: 'node-1-root' } },
    { name: 'data', persistentVolumeClaim: { claimName: 'data' } },
    { name: 'seed', cloudInitNoCloud: {} },
  ]

  expect(diskClaims(vm({ volumes }))).toEqual([
    ['root', 'node-1-root'],
    ['data', 'data'],
  ])

  const { RUN_POLICY_ALWAYS, RUN_POLICY_HALTED, RUN_POLICY_ONCE } = RunPolicy
  expect(
    [{}, { running: false }, { runStrategy: 'Once' }].map((more) => toRunPolicy(vm({}, more).spec)),
  ).toEqual([RUN_POLICY_ALWAYS, RUN_POLICY_HALTED, RUN_POLICY_ONCE])
})
