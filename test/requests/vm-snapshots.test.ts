/** VM snapshots, rollbacks and clones through the API, with all invariants checked. */

import { VirtualMachineSpec } from '@keelson/shared/api'
import { virtualMachineSpecCodec } from '@keelson/shared/codec'
import { EXPENDABLE_LABEL, type VirtualMachine } from '@keelson/shared/model'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { seedOf } from '../../coordinator/src/kinds/cloud-init/index.ts'
import type { TestAgent } from './agent.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { network, nic, vm } from './examples.ts'

const MIB = 2 ** 20
const SNAPSHOT = { name: 'monday', virtualMachine: 'web' }
const ROLLBACK = { name: 'web', snapshot: 'monday', restart: true }
const CLONE = { virtualMachine: 'web', name: 'copy', start: true }
const HALT = { name: 'web', runPolicy: 'RUN_POLICY_HALTED' }
const START = { name: 'web', runPolicy: 'RUN_POLICY_ALWAYS' }

let cluster: TestCluster

beforeEach(async () => {
  cluster = await startCluster()
})

afterEach(async () => {
  await cluster[Symbol.asyncDispose]()
  expect(cluster.problems).toEqual([])
})

const getVm = (name = 'web'): VirtualMachine => cluster.state.virtualMachines.get(name)!
const ids = (kind: 'volume' | 'snapshot' | 'vmSnapshot' | 'virtualMachine'): readonly string[] =>
  cluster.state.table(kind).sortedIds()
const contentUids = (): unknown[] =>
  getVm().status.disks.map(({ volume }) => cluster.state.volumes.get(volume)!.status.contentUid)
const agentOfVm = (): TestAgent => cluster.agents.find(({ node }) => node === getVm().status.node)!

async function run(method: string, request: object, tenant?: string): Promise<void> {
  await cluster.call(method, request, tenant)
  await cluster.wait(4)
}

/** Returns the operation, before any node has reported. */
async function begin(method: string, request: object): Promise<string> {
  return ((await cluster.submit(method, request)) as { operation: string }).operation
}

/** "web", with a firmware disk and two disks that have these replica counts. */
async function createVm(replicas = [2, 1], tenant = '', extra: object = {}): Promise<void> {
  const disks = ['root', 'data'].map((name, index) => ({
    name,
    newVolume: { spec: { sizeBytes: 8 * MIB, replicas: replicas[index] } },
  }))
  const compute = { vcpus: 1, memoryBytes: 128 * MIB, tpm: true }
  const spec = { compute, disks, cloudInit: {}, ...nic('lan', '10.1.0.7'), ...extra }
  await cluster.call('CreateNetwork', { ...network('lan', '10.1.0'), tenant })
  await run('CreateVirtualMachine', { ...vm('web', spec), tenant })
  await cluster.wait(10)
}

function updateVm(change: Partial<VirtualMachine['spec']>, name = 'web'): Promise<void> {
  const { meta, spec: stored } = getVm(name)
  const spec = VirtualMachineSpec.toJSON(virtualMachineSpecCodec.write({ ...stored, ...change }))
  return run('UpdateVirtualMachine', { name, spec, expectedResourceVersion: meta.resourceVersion })
}

describe.each([
  ['replicated', [2, 2]],
  ['unreplicated', [1, 1]],
  ['mixed', [2, 1]],
])('a running VM with %s disks', (_, replicas) => {
  beforeEach(() => createVm(replicas))

  it('has all writes suspended before any disk is snapshotted', async () => {
    const agent = agentOfVm()
    const { report } = agent
    agent.report = async () => false
    await cluster.call('CreateVmSnapshot', SNAPSHOT)
    expect(agent.desired()?.holds?.[0]?.volumeUids).toHaveLength(3)
    expect(cluster.agents.flatMap((one) => one.desired()!.snapshots)).toEqual([])
    agent.report = report
    await cluster.wait(2)
    expect(cluster.state.table('vmSnapshot').get('monday')?.status).toMatchObject({
      phase: 'Ready',
      disks: [{ name: 'root' }, { name: 'data' }, { name: 'firmware' }],
    })
    expect(agent.desired()?.holds).toBeUndefined()
    await expect(run('DeleteSnapshot', { name: ids('snapshot')[0] })).rejects.toThrow(
      'is part of VM snapshot "monday"',
    )
    await run('DeleteVmSnapshot', { name: 'monday' })
    expect([...ids('snapshot'), ...ids('vmSnapshot')]).toEqual([])
  })

  it('is rolled back with its compute and disk list, and keeps its addresses', async () => {
    await run('CreateVmSnapshot', SNAPSHOT)
    const before = getVm()
    const { compute, disks } = before.spec
    await run('CreateVolume', { name: 'later', spec: { sizeBytes: MIB, replicas: 2 } })
    const later = {
      ...disks[0]!,
      name: 'later',
      source: { type: 'Volume', volume: 'later' } as const,
    }
    await updateVm({ compute: { ...compute, vcpus: 2 }, disks: [...disks, later] })
    await expect(run('RollbackVirtualMachine', { ...ROLLBACK, restart: false })).rejects.toThrow(
      'while it is Running',
    )
    const response = await cluster.call('RollbackVirtualMachine', ROLLBACK)
    expect(response).toMatchObject({ detachedVolumes: ['later'] })
    await cluster.wait(5)
    expect(getVm().spec).toEqual(before.spec)
    expect(getVm().status).toMatchObject({ phase: 'Running', interfaces: before.status.interfaces })
    expect(new Set(contentUids().filter(Boolean)).size).toBe(3)
    expect(ids('volume')).toContain('later')
  })

  it('is cloned with a new identity and volumes of its own', async () => {
    const volumes = ids('volume')
    await run('CloneVirtualMachine', CLONE)
    const [source, copy] = [getVm(), getVm('copy')]
    expect(copy.status.phase).toBe('Running')
    for (const field of ['macAddress', 'ipAddresses'] as const)
      expect(copy.status.interfaces[0]![field]).not.toEqual(source.status.interfaces[0]![field])
    const metaData = JSON.parse(seedOf(cluster.state, copy)!['meta-data']!)
    expect(metaData['instance-id']).not.toBe(source.meta.uid)
    expect(metaData['local-hostname']).toBe('copy')
    expect(ids('snapshot')).toEqual([])
    expect(ids('volume')).toEqual(['copy-data', 'copy-firmware', 'copy-root', ...volumes])
    await updateVm({ priority: 1 }, 'copy')
    await run('DeleteVirtualMachine', { name: 'copy' })
    await cluster.wait(10)
    expect(ids('volume')).toEqual(volumes)
  })
})

describe('faults', () => {
  beforeEach(() => createVm())

  it.each([
    ['CreateVmSnapshot', { ...SNAPSHOT, name: 'tuesday' }],
    ['RollbackVirtualMachine', ROLLBACK],
    ['CloneVirtualMachine', CLONE],
    ['CloneVirtualMachine', { ...CLONE, snapshot: 'monday' }],
  ])('a new leader completes %s once, also if the client retries', async (method, request) => {
    await run('CreateVmSnapshot', SNAPSHOT)
    const operation = await begin(method, request)
    const phase = (): string | undefined => cluster.state.operations.get(operation)?.phase
    for (let leader = 0; leader < 5 && phase() === 'Running'; leader++) {
      await cluster.restart(await cluster.records())
      if (phase() === 'Running') expect(await begin(method, request)).toBe(operation)
      await cluster.connect()
    }
    expect(phase()).toBe('Succeeded')
    expect(getVm().status.phase).toBe('Running')
  })

  it.each([
    ['CreateVmSnapshot', 'Failed', SNAPSHOT],
    ['CreateVmSnapshot', 'Cancelled', SNAPSHOT],
    ['CloneVirtualMachine', 'Failed', CLONE],
    ['CloneVirtualMachine', 'Cancelled', CLONE],
  ])('%s leaves nothing behind when it ends as %s', async (method, phase, request) => {
    const [volumes, agent] = [ids('volume'), agentOfVm()]
    agent.disconnect()
    const name = await begin(method, request)
    if (phase === 'Cancelled') await cluster.call('CancelOperation', { name })
    await cluster.wait(35)
    expect(cluster.state.operations.get(name)?.phase).toBe(phase)
    await cluster.connect([agent])
    expect([...ids('snapshot'), ...ids('vmSnapshot'), ...ids('virtualMachine')]).toEqual(['web'])
    expect(ids('volume')).toEqual(volumes)
  })

  it('changes no disk while the guest may still run, and can be cancelled then', async () => {
    await run('CreateVmSnapshot', SNAPSHOT)
    const agent = agentOfVm()
    agent.disconnect()
    const name = await begin('RollbackVirtualMachine', ROLLBACK)
    await cluster.wait(3)
    await expect(run('UpdateVirtualMachine', START)).rejects.toThrow('is being rolled back')
    await expect(run('DeleteVmSnapshot', { name: 'monday' })).rejects.toThrow('by a rollback')
    await cluster.call('CancelOperation', { name })
    await cluster.connect([agent])
    expect(contentUids().filter(Boolean)).toEqual([])
    expect(getVm().status.phase).toBe('Running')
  })

  it('rolls back no disk if one of them cannot be', async () => {
    await run('CreateVmSnapshot', SNAPSHOT)
    const name = await begin('RollbackVirtualMachine', ROLLBACK)
    const disks = [{ name: 'shared', volume: 'web-data', readOnly: true }]
    await run('CreateVirtualMachine', vm('reader', { disks }))
    expect(cluster.state.operations.get(name)?.message).toMatch(
      /"reader" uses it; no disk was changed/,
    )
    expect(contentUids().filter(Boolean)).toEqual([])
    expect(getVm().status.phase).toBe('Running')
  })

  it('does not start a halted VM between the snapshots of its disks', async () => {
    await run('UpdateVirtualMachine', HALT)
    await begin('CreateVmSnapshot', SNAPSHOT)
    await expect(run('UpdateVirtualMachine', START)).rejects.toThrow('is being taken')
    await cluster.wait(1)
    await run('UpdateVirtualMachine', START)
  })

  it('clones the snapshot of a deleted VM, but does not roll its namesake back', async () => {
    await run('CreateVmSnapshot', SNAPSHOT)
    await expect(run('DeleteVirtualMachine', { name: 'web' })).rejects.toThrow(
      'has 1 VM snapshot: monday',
    )
    await run('DeleteVirtualMachine', { name: 'web', keepVolumes: true })
    await run('CloneVirtualMachine', { snapshot: 'monday', name: 'copy' })
    expect(getVm('copy').status.phase).toBe('Stopped')
    await run('CreateVirtualMachine', vm('web'))
    await expect(run('RollbackVirtualMachine', ROLLBACK)).rejects.toThrow('was not taken of VM')
  })
})

describe('an expendable VM snapshot', () => {
  beforeEach(async () => {
    await createVm()
    await run('CreateVmSnapshot', { ...SNAPSHOT, labels: { [EXPENDABLE_LABEL]: 'true' } })
    await run('DeleteVirtualMachine', { name: 'web', keepVolumes: true })
  })

  it('is deleted with any of its volumes', async () => {
    await run('DeleteVolume', { name: 'web-data' })
    await cluster.wait(10)
    expect([...ids('snapshot'), ...ids('vmSnapshot')]).toEqual([])
  })

  it('is kept once its label is removed', async () => {
    await run('UpdateLabels', {
      kind: 'vm-snapshot',
      name: 'monday',
      removeLabels: [EXPENDABLE_LABEL],
    })
    await expect(run('DeleteVolume', { name: 'web-data' })).rejects.toThrow('1 VM snapshot')
  })
})

describe('tenants', () => {
  it.each([
    ['CloneVirtualMachine', { virtualMachines: 1 }, CLONE],
    ['CloneVirtualMachine', { storageBytes: 38 * MIB }, CLONE],
    ['CloneVirtualMachine', { memoryBytes: 200 * MIB }, CLONE],
    ['CreateVmSnapshot', { snapshots: 2 }, SNAPSHOT],
  ])('%s past the quota %j writes nothing', async (method, quota, request) => {
    await cluster.call('CreateTenant', { name: 'shop', spec: { quota } })
    await createVm([1, 1], 'shop')
    const { revision } = cluster.state
    await expect(run(method, request, 'shop')).rejects.toMatchObject({ reason: 'over-quota' })
    expect(cluster.state.revision).toBe(revision)
  })

  it("use their own names, and cannot clone an administrator's grant", async () => {
    for (const name of ['shop', 'blog']) {
      await cluster.call('CreateTenant', { name, spec: { quota: {} } })
      await createVm([1, 1], name, { priority: name === 'blog' ? 1_000_000 : 0 })
      await run('CreateVmSnapshot', SNAPSHOT, name)
      await run('RollbackVirtualMachine', ROLLBACK, name)
    }
    expect(ids('vmSnapshot')).toEqual(['blog/monday', 'shop/monday'])
    await run('CloneVirtualMachine', { ...CLONE, snapshot: 'monday' }, 'shop')
    expect(getVm('shop/copy').status.disks[0]?.volume).toBe('shop/copy-root')
    await expect(run('CloneVirtualMachine', CLONE, 'blog')).rejects.toThrow('priority above')
    await expect(
      run('CloneVirtualMachine', { snapshot: 'shop/monday', name: 'copy' }, 'blog'),
    ).rejects.toMatchObject({ code: 'NOT_FOUND' })
  })
})
