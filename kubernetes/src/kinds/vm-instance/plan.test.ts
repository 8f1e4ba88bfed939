import { RunPolicy, VirtualMachine } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { instanceTypeToDemand } from '../instance-type/index.ts'
import { toRunPolicy } from '../kubevirt/index.ts'
import type { VmInstance } from './definition.ts'
import { buildSecrets, buildService, firmwareUuid } from './objects.ts'
import { changedSpec, newVm } from './plan.ts'

const instance = (spec: VmInstance['spec'] = {}): VmInstance => ({
  metadata: { name: 'test', namespace: 'tenant-test', uid: 'u' },
  spec,
})

const size = (guest: number) => ({
  compute: instanceTypeToDemand({ cpu: { guest }, memory: { guest: '1Gi' } }),
  sockets: 1,
})

const make = { name: 'v1', spec: { sizeBytes: 2n ** 30n } }
const root = { name: 'root', volume: 'v1', isReadOnly: false }

it.each([
  [{}, RunPolicy.RUN_POLICY_ALWAYS],
  [{ running: true }, RunPolicy.RUN_POLICY_ALWAYS],
  [{ running: false }, RunPolicy.RUN_POLICY_HALTED],
  [{ running: true, runStrategy: 'Once' }, RunPolicy.RUN_POLICY_ONCE],
] as const)("derives the VM's run policy from the VMInstance spec %o", (spec, policy) => {
  expect(toRunPolicy(spec)).toBe(policy)
})

it('creates new volumes together with the VM, and marks them to be kept when the VM is deleted', () => {
  const { disks } = newVm(instance(), size(1), [
    { ...root, make },
    { name: 'iso', volume: 'v2', isReadOnly: true },
  ])

  expect(disks).toEqual([
    {
      name: 'root',
      readOnly: false,
      source: { $case: 'newVolume', value: { ...make, keep: true } },
    },
    { name: 'iso', readOnly: true, source: { $case: 'volume', value: 'v2' } },
  ])
})

it('returns a new VM spec only if the VMInstance differs from the VM', () => {
  const spec = newVm(instance(), size(1), [{ ...root, make }])
  const vm = VirtualMachine.fromPartial({ spec, status: { disks: [{ volume: 'v1' }] } })
  expect(changedSpec(vm, instance(), size(1), [root])).toBeUndefined()

  const more = { name: 'data', volume: 'v2', isReadOnly: false }
  const changed = changedSpec(vm, instance({ running: false }), size(2), [root, more])
  expect(changed).toMatchObject({
    runPolicy: RunPolicy.RUN_POLICY_HALTED,
    compute: { vcpus: 2, memoryBytes: 2n ** 30n },
    disks: [{ source: { $case: 'newVolume' } }, { source: { $case: 'volume', value: 'v2' } }],
  })
})

it('derives the same firmware UUID as Cozystack', () => {
  expect(firmwareUuid(instance())).toBe('6143cd81-c500-4d73-975a-5e986a00d984')
  expect(firmwareUuid(instance({ cloudInitSeed: 'again' }))).not.toBe(firmwareUuid(instance()))
})

it('stores cloud-init user data verbatim, and SSH keys trimmed', () => {
  const cloudInit = '#cloud-config\n# {{ not }} $a `template`: "\n'
  const [userData, keys] = buildSecrets(instance({ cloudInit, sshKeys: ['ssh-ed25519 A a@b '] }))
  const read = (text = '') => Buffer.from(text, 'base64').toString()
  expect(read(userData?.data.userdata)).toBe(cloudInit)
  expect(read(keys?.data.key0)).toBe('ssh-ed25519 A a@b')
  expect(buildSecrets(instance())).toEqual([])
})

it.each([
  ['a name within the cluster', {}, { clusterIP: 'None', ports: [{ port: 65_535 }] }],
  [
    'some ports',
    { external: true, externalPorts: [22] },
    { type: 'LoadBalancer', ports: [{ name: 'port-22', port: 22, targetPort: 22 }] },
  ],
  [
    'no port',
    { external: true, externalPorts: [] },
    { ports: [{ name: 'no-ports', port: 65_535, protocol: 'SCTP' }] },
  ],
  [
    'a whole address',
    { external: true, externalMethod: 'WholeIP', externalPorts: [] },
    { ports: [{ port: 65_535 }] },
  ],
] as const)('builds the Service for a VMInstance that exposes %s', (_, spec, expected) => {
  expect(buildService(instance(spec)).spec).toMatchObject(expected)
})

it("labels a VM's external Service for cozy-proxy only if the cluster runs cozy-proxy", () => {
  const proxyOf = (hasProxy: boolean): string | undefined =>
    buildService(instance({ external: true }), hasProxy).metadata.labels?.[
      'service.kubernetes.io/service-proxy-name'
    ]

  expect([proxyOf(true), proxyOf(false)]).toEqual(['cozy-proxy', undefined])
})
