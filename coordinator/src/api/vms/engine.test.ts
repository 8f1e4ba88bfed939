import { NodeHypervisor } from '@keelson/shared/api'
import { nodeHypervisorCodec } from '@keelson/shared/codec'
import { beforeEach, expect, it } from 'vitest'
import { staleAssignments } from '../../kinds/index.ts'
import { replicatingHello } from '../../testing/index.ts'
import { type Cluster, startCluster } from '../tenancy/fixture.ts'

let cluster: Cluster

const SPEC = { compute: { vcpus: 1, memoryBytes: 2 ** 30 }, rules: { nodes: ['n0'] } }

const createVm = (name: string, fields: object = {}) =>
  cluster.ask('CreateVirtualMachine', { name, spec: SPEC, ...fields })

const goesToAgent = (name: string): boolean =>
  staleAssignments(cluster.state, [{ kind: 'machine', name }]).length > 0

function reportRunning(name: string, engine: string): Promise<object> {
  const phase = 'VIRTUAL_MACHINE_PHASE_RUNNING'
  const report = { name: engine, phase, node: 'n0', startedAt: '2026-01-01T00:00:00Z' }
  return cluster.ask('ReportVirtualMachine', { name, report })
}

beforeEach(async () => {
  cluster = await startCluster()
  const { admission, pipeline } = cluster.term
  const plain = replicatingHello('n0', 0)
  const hello = { ...plain, capabilities: [...plain.capabilities, 'machine', 'tpm'] }
  await pipeline.submit(admission.plain('RecordHello', 'node/n0', { hello, address: '' }))
  await cluster.ask('CreateUserToken', { user: 'layer', role: 'ROLE_KUBERNETES' })
})

it.each([
  ['auto', undefined, 'libvirt'],
  ['auto', false, 'libvirt'],
  ['auto', true, 'KubeVirt'],
  ['libvirt', true, 'libvirt'],
  ['kubevirt', false, 'KubeVirt'],
])(
  'with vm.engine=%s and KubeVirt installed=%s, new VMs run on %s',
  async (setting, installed, engine) => {
    if (installed !== undefined) await cluster.ask('ReportKubeVirt', { installed })

    expect(await cluster.ask('SetVmEngine', { setting })).toMatchObject({ status: { engine } })
    await createVm('web')
    expect(goesToAgent('web')).toBe(engine === 'libvirt')
  },
)

it('a cluster that uses libvirt keeps running new VMs on it after KubeVirt is installed, until vm.engine is set', async () => {
  const { admission, pipeline } = cluster.term
  const plain = replicatingHello('n0', 0)
  const hypervisor = nodeHypervisorCodec.read(
    NodeHypervisor.fromPartial({ accelerator: 'kvm' }),
    '',
  )

  const hello = {
    ...plain,
    capabilities: [...plain.capabilities, 'machine'],
    hypervisor,
    simulated: false,
  }

  await pipeline.submit(admission.plain('RecordHello', 'node/n0', { hello, address: '' }))

  await cluster.ask('ReportKubeVirt', { installed: true })
  await createVm('web', { spec: { ...SPEC, cloudInit: {} } })
  expect(goesToAgent('web')).toBe(true)

  await cluster.ask('SetVmEngine', { setting: 'auto' })
  await cluster.ask('ReportKubeVirt', { installed: true })
  expect(await cluster.ask('GetVmEngine', {})).toMatchObject({ status: { engine: 'KubeVirt' } })
})

it('a new VM with cloud-init data runs on KubeVirt if KubeVirt is installed', async () => {
  await cluster.ask('ReportKubeVirt', { installed: true })
  await createVm('web', { spec: { ...SPEC, cloudInit: {} } })

  expect(goesToAgent('web')).toBe(false)
  await reportRunning('web', 'KubeVirt')
})

it.each([
  ['add the package qemu-guest-agent', { cloudInit: { installGuestAgent: true } }],
  ['or use BIOS', { compute: { ...SPEC.compute, firmware: 'FIRMWARE_UEFI' } }],
])(
  'the error for a VM that KubeVirt cannot run advises "%s", and also suggests libvirt only if a node has libvirt',
  async (remedy, settings) => {
    const { admission, pipeline } = cluster.term
    const create = () => createVm('web', { spec: { ...SPEC, ...settings } })
    const message = expect.stringContaining(remedy)
    await cluster.ask('ReportKubeVirt', { installed: true })

    const details = [expect.stringContaining('settings set vm.engine=libvirt')]
    await expect(create()).rejects.toMatchObject({ details, message })

    const hello = replicatingHello('n0', 0)
    await pipeline.submit(admission.plain('RecordHello', 'node/n0', { hello, address: '' }))
    await expect(create()).rejects.toMatchObject({ details: [], message })
  },
)

it('a node gets a memory limit for pods when it has a libvirt VM, but not when it has only KubeVirt VMs', async () => {
  const report = () => cluster.ask('ReportPodUse', { name: 'n0' })
  const kubernetes = { kind: 'VMInstance', namespace: 'tenant-shop', name: 'pod', uid: 'u' }
  await createVm('pod', { kubernetes })
  expect(await report()).toEqual({})

  await createVm('web')
  expect(await report()).toHaveProperty('podMemoryLimitBytes')
})

it('nothing is stored for a dry run of SetVmEngine, an unknown engine name, or a repeated report that KubeVirt is installed', async () => {
  await cluster.ask('ReportKubeVirt', { installed: true })
  const { revision } = cluster.state
  const tried = await cluster.ask('SetVmEngine', { setting: 'libvirt', dryRun: true })
  expect(tried).toMatchObject({ status: { engine: 'libvirt' } })
  await expect(cluster.ask('SetVmEngine', { setting: 'xen' })).rejects.toThrow('must be one of')
  await cluster.ask('ReportKubeVirt', { installed: true })
  expect(cluster.state.revision).toBe(revision)
})

it('KubeVirt cannot take over a VM that has run on libvirt, even while no agent reports that VM', async () => {
  await createVm('web')
  await reportRunning('web', 'libvirt')
  await cluster.ask('ReportKubeVirt', { installed: true })
  await expect(reportRunning('web', 'KubeVirt')).rejects.toThrow('belongs to libvirt')
  await cluster.ask('ReportVirtualMachine', { name: 'web', gone: true })
  await expect(reportRunning('web', 'KubeVirt')).rejects.toThrow('belongs to libvirt')
  expect(goesToAgent('web')).toBe(true)
})

it('new VMs default to KubeVirt if an older Kubernetes layer already runs VMs without reporting KubeVirt as installed', async () => {
  await createVm('old')
  await reportRunning('old', 'KubeVirt')
  await createVm('new')
  expect(goesToAgent('new')).toBe(false)
  await cluster.ask('SetVmEngine', { setting: 'libvirt' })
  expect([goesToAgent('old'), goesToAgent('new')]).toEqual([false, true])
})

it('a VM created from a Kubernetes VMInstance runs on KubeVirt even with vm.engine=libvirt, and gets no firmware volume', async () => {
  await cluster.ask('SetVmEngine', { setting: 'libvirt' })
  const kubernetes = { kind: 'VMInstance', namespace: 'tenant-shop', name: 'web', uid: 'u' }
  await createVm('web', { kubernetes, spec: { ...SPEC, compute: { ...SPEC.compute, tpm: true } } })
  expect(goesToAgent('web')).toBe(false)
  expect(cluster.state.volumes.size).toBe(0)
  await reportRunning('web', 'KubeVirt')
})
