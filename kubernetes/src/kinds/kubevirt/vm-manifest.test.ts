import {
  CpuPolicy,
  GuestOs,
  InterfaceModel,
  NumaPolicy,
  RunPolicy,
  VirtualMachine,
} from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { whyUnsupportedByKubeVirt } from './domain.ts'
import type { Guest } from './guest.ts'
import { kubeVirtVmKey } from './names.ts'
import { buildKubeVirtVm } from './vm-manifest.ts'
import { affinityAdmits } from './vm-nodes.ts'

const vm = VirtualMachine.fromPartial({
  meta: { name: 'shop-web-1', uid: 'u' },
  spec: { runPolicy: RunPolicy.RUN_POLICY_ALWAYS, compute: { vcpus: 4, memoryBytes: 2n ** 33n } },
  status: {},
})

const guest: Guest = {
  namespace: 'tenant-shop',
  name: 'vm-instance-web',
  labels: { app: 'web' },
  uuid: 'id',
  devices: ['nvidia.com/T4'],
  networks: [{ name: 'lan', network: 'lan' }],
  cloudInit: 'user-data',
  sshKeys: 'keys',
  disks: [
    { name: 'root', claim: 'vm-disk-root' },
    { name: 'iso', claim: 'vm-disk-iso', isOptical: true, bootOrder: 1 },
  ],
}

const assigned = { matchExpressions: [{ key: 'vm.keelson.io/shop-web-1', operator: 'Exists' }] }

it('sets a node affinity that restricts a VM to the given nodes and prefers the first of them', () => {
  const made = buildKubeVirtVm(vm, guest, ['n1', 'n2'])
  expect(made.spec.runStrategy).toBe('Always')

  const rules = made.spec.template.spec.affinity?.nodeAffinity
  const at = (node: string) => ({
    matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }],
  })

  expect(rules).toEqual({
    requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: [at('n1'), at('n2'), assigned],
    },
    preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference: at('n1') }],
  })
  expect(affinityAdmits({ ...made, spec: made.spec.template.spec }, 'n3')).toBe(true)

  // Instances that an earlier release started have no term for the label.
  const nodeAffinity = {
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [at('n1')] },
  }

  const older = { ...made, spec: { affinity: { nodeAffinity } } }
  expect(['n1', 'n3'].map((node) => affinityAdmits(older, node))).toEqual([true, false])
})

it('sets the run strategy to Halted for a VM that has not been placed on a node', () => {
  const { spec } = buildKubeVirtVm(vm, guest, [])
  expect(spec.runStrategy).toBe('Halted')

  // Not even after `virtctl start`, until the coordinator has placed it.
  expect(spec.template.spec.affinity?.nodeAffinity).toMatchObject({
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [assigned] },
  })
})

it('sets CPU count and memory in the VM manifest, unless the VM uses a KubeVirt instance type', () => {
  const domain = (more: Partial<Guest>) =>
    buildKubeVirtVm(vm, { ...guest, ...more }, ['n1']).spec.template.spec.domain

  expect(domain({ sockets: 2 })).toMatchObject({
    cpu: { sockets: 2, cores: 2, threads: 1 },
    memory: { guest: '8192Mi' },
  })

  const typed = domain({ instanceType: 'u1.xlarge', cpuModel: 'Haswell' }) as object
  expect(typed).toMatchObject({ cpu: { model: 'Haswell' } })
  expect(typed).not.toHaveProperty('memory')
})

it("passes a VM's dedicated CPUs, huge pages and NUMA placement to KubeVirt", () => {
  const compute = {
    vcpus: 2,
    memoryBytes: 2n ** 32n,
    hugepageSizeBytes: 2n ** 30n,
    isolateEmulatorThread: true,
    cpuPolicy: CpuPolicy.CPU_POLICY_DEDICATED,
    numaPolicy: NumaPolicy.NUMA_POLICY_SINGLE,
  }

  const large = VirtualMachine.fromPartial({ ...vm, spec: { compute } })
  expect(buildKubeVirtVm(large, guest, ['n1']).spec.template.spec.domain).toMatchObject({
    cpu: {
      dedicatedCpuPlacement: true,
      isolateEmulatorThread: true,
      numa: { guestMappingPassthrough: {} },
    },
    memory: { hugepages: { pageSize: '1Gi' } },
  })
})

it("includes a VM's disks, networks and Secrets in the KubeVirt manifest", () => {
  const { domain, volumes, networks, accessCredentials } = buildKubeVirtVm(vm, guest, ['n1']).spec
    .template.spec as Record<string, { devices: unknown }>

  expect(domain!.devices).toEqual({
    disks: [
      { name: 'disk-root', bootOrder: 1, disk: { bus: 'virtio' }, serial: 'root' },
      { name: 'disk-iso', bootOrder: 1, cdrom: { bus: 'sata' } },
      { name: 'cloudinitdisk', disk: { bus: 'virtio' } },
    ],
    interfaces: [
      { name: 'default', bridge: {} },
      { name: 'lan', bridge: {} },
    ],
    gpus: [{ name: 'gpu1', deviceName: 'nvidia.com/T4' }],
  })
  expect(volumes).toContainEqual({
    name: 'cloudinitdisk',
    cloudInitNoCloud: { secretRef: { name: 'user-data' } },
  })
  expect(networks).toContainEqual({ name: 'lan', multus: { networkName: 'tenant-shop/lan' } })
  expect(accessCredentials).toHaveLength(1)
})

it('attaches a VM to a network other than the pod network', () => {
  const networks = [{ name: 'default', network: 'lan', macAddress: '52:54:00:00:00:01' }]
  const { spec } = buildKubeVirtVm(vm, { ...guest, networks }, ['n1']).spec.template
  expect(spec.networks).toEqual([{ name: 'default', multus: { networkName: 'tenant-shop/lan' } }])
  const interfaces = [{ name: 'default', bridge: {}, macAddress: '52:54:00:00:00:01' }]
  expect(spec.domain).toMatchObject({ devices: { interfaces } })
})

it('explains that KubeVirt cannot select a device by PCI ID alone', () => {
  const { compute } = VirtualMachine.fromPartial({
    spec: { compute: { devices: [{ pciId: '10de:1eb8' }] } },
  }).spec!

  expect(whyUnsupportedByKubeVirt(compute!)).toMatch(/10de:1eb8 has none;/)
  expect(whyUnsupportedByKubeVirt({ ...compute!, devices: [] })).toBeUndefined()
})

it("derives the namespace and name of a VM's KubeVirt object", () => {
  const of = (kubernetes: object) =>
    kubeVirtVmKey(VirtualMachine.fromPartial({ meta: { name: 'x', kubernetes } }))

  expect(kubeVirtVmKey(vm)).toBe('tenant-root/shop-web-1')
  expect(of({ kind: 'VMInstance', namespace: 'shop', name: 'web' })).toBe('shop/vm-instance-web')
  expect(of({ kind: 'VirtualMachine', namespace: 'shop', name: 'node' })).toBe('shop/node')
})

it('passes Windows settings and the interface model to KubeVirt', () => {
  const compute = { ...vm.spec!.compute!, guestOs: GuestOs.GUEST_OS_WINDOWS }
  const windows = { ...vm, spec: { ...vm.spec!, compute } }
  const networks = [{ name: 'lan', network: 'lan', model: InterfaceModel.INTERFACE_MODEL_E1000E }]
  expect(buildKubeVirtVm(windows, { ...guest, networks }, ['n1']).spec.template.spec).toMatchObject(
    {
      domain: {
        features: { hyperv: { synictimer: {} } },
        clock: { timer: { hyperv: {} } },
        devices: { interfaces: [{ name: 'default' }, { name: 'lan', model: 'e1000e' }] },
      },
    },
  )
})

it('passes the sector size to KubeVirt', () => {
  const disks = [{ name: 'root', claim: 'root', sectorSizeBytes: 4096 }]
  const { domain } = buildKubeVirtVm(vm, { ...guest, disks }, ['n1']).spec.template.spec

  expect(domain?.devices?.disks?.[0]?.blockSize).toEqual({
    custom: { logical: 4096, physical: 4096 },
  })
})
