/** VM snapshots, rollbacks and clones through the API, with all invariants checked. */

import { VirtualMachineSpec } from '@keelson/shared/api'
import { virtualMachineSpecCodec } from '@keelson/shared/codec'
import { EXPENDABLE_LABEL, type ObservedState, type VirtualMachine } from '@keelson/shared/model'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { buildCloudInitSeed } from '../../coordinator/src/kinds/vms/cloud-init/index.ts'
import { desiredVmSpec } from '../../coordinator/src/kinds/vms/vm/desired-item.ts'
import { convergedReport } from '../../coordinator/src/testing/index.ts'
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
async function begin(method: string, request: object, idempotencyKey?: string): Promise<string> {
  const options = idempotencyKey ? { idempotencyKey } : {}
  const response = await cluster.submit(method, request, undefined, options)
  return (response as { operation: string }).operation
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

/** Records a report of the VM's last node, with some of its parts replaced. */
async function reportInstead(
  change: (usual: ObservedState) => Partial<ObservedState>,
): Promise<void> {
  const { admission, pipeline } = cluster.term()
  const node = getVm().status.node || getVm().status.lastNode!
  const usual = convergedReport(cluster.state, node)
  const observed = { ...usual, ...change(usual) }
  await pipeline.submit(admission.plain('RecordObserved', `node/${node}`, { node, observed }))
}

/** Reports all snapshots in this phase, and no progress of any replica. */
function reportSnapshots(phase: 'Pending' | 'Failed'): Promise<void> {
  return reportInstead(({ snapshots }) => ({
    replicas: [],
    snapshots: snapshots.map((one) => ({ ...one, phase, message: 'I/O error' })),
  }))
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

  it('gets its CPU, memory and disk list back in a rollback, and keeps its addresses', async () => {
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

    for (const field of ['macAddress', 'ipAddresses'] as const) {
      expect(copy.status.interfaces[0]![field]).not.toEqual(source.status.interfaces[0]![field])
    }

    const metaData = JSON.parse(buildCloudInitSeed(cluster.state, copy)!['meta-data']!)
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

    // A running rollback is also recognized without a key.
    const key = method === 'RollbackVirtualMachine' ? undefined : 'a'
    const operation = await begin(method, request, key)
    const phase = (): string | undefined => cluster.state.operations.get(operation)?.phase
    for (let leader = 0; leader < 5 && phase() === 'Running'; leader++) {
      await cluster.restart(await cluster.records())
      if (phase() === 'Running') expect(await begin(method, request, key)).toBe(operation)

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

  it('a rollback changes no disk while the guest may still be running, and can be cancelled at that stage', async () => {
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

  it('a rollback changes no disk if any one of the disks cannot be rolled back', async () => {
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

  it("a deleted VM's snapshot can be cloned, but a new VM of the same name cannot be rolled back to it", async () => {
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

describe('a halted VM with unreplicated disks', () => {
  beforeEach(async () => {
    await createVm([1, 1])
    await run('CreateVmSnapshot', SNAPSHOT)
    await run('UpdateVirtualMachine', HALT)
  })

  async function beginRestoring(): Promise<string> {
    const operation = await begin('RollbackVirtualMachine', ROLLBACK)
    await cluster.clock.advance(1_500)
    expect(getVm().status.rollback?.restoring).toBe(true)
    return operation
  }

  it('completes a rollback although a node reports the snapshot as pending', async () => {
    const operation = await beginRestoring()
    await reportSnapshots('Pending')
    await cluster.clock.advance(1_500)
    await cluster.wait(4)
    expect(cluster.state.operations.get(operation)?.message).toBe('rolled back to monday')
  })

  it('cannot start on the disks of a failed rollback', async () => {
    const operation = await beginRestoring()
    await reportSnapshots('Failed')
    await cluster.clock.advance(1_500)
    expect(cluster.state.operations.get(operation)?.phase).toBe('Failed')
    await expect(run('UpdateVirtualMachine', START)).rejects.toThrow('is rolling back')
  })

  it('can start again after a snapshot that keeps failing', async () => {
    const name = await begin('CreateVmSnapshot', { ...SNAPSHOT, name: 'tuesday' })
    await reportSnapshots('Failed')

    const { admission, pipeline } = cluster.term()
    const command = admission.plain('AdvanceOperation', 'controller/test', { name })
    await pipeline.submit({
      ...command,
      stamp: { ...command.stamp, now: command.stamp.now + 601_000 },
    })
    expect(cluster.state.operations.get(name)).toMatchObject({
      phase: 'Failed',
      message: expect.stringContaining('I/O error'),
    })
    await run('UpdateVirtualMachine', START)
    expect(getVm().status.phase).toBe('Running')
  })
})

describe('a rollback', () => {
  it.each(['ONCE', 'RERUN_ON_FAILURE'])('does not rerun a finished %s guest', async (policy) => {
    await createVm([1, 1], '', { runPolicy: `RUN_POLICY_${policy}` })
    await run('CreateVmSnapshot', SNAPSHOT)

    const { uid } = getVm().meta
    await reportInstead(() => ({
      items: [{ kind: 'machine', uid, phase: 'Ready', message: '', status: { state: 'Stopped' } }],
    }))
    await run('RollbackVirtualMachine', { ...ROLLBACK, restart: false })
    expect(contentUids().filter(Boolean)).toHaveLength(3)
    expect(getVm().status.phase).toBe('Stopped')
  })

  it('brings back a replicated disk that was removed from the running VM', async () => {
    await createVm([2, 2])
    await run('CreateVmSnapshot', SNAPSHOT)
    await updateVm({ disks: getVm().spec.disks.filter(({ name }) => name !== 'data') })
    await run('RollbackVirtualMachine', ROLLBACK)
    expect(contentUids().filter(Boolean)).toHaveLength(3)
  })

  it.each([1, 2])('is refused while a former disk with %i replicas is in use', async (replicas) => {
    await createVm([replicas, replicas])
    await run('CreateVmSnapshot', SNAPSHOT)
    await updateVm({ disks: getVm().spec.disks.filter(({ name }) => name !== 'data') })
    if (replicas > 1) await run('AttachVolume', { volume: 'web-data', node: getVm().status.node })
    else vi.spyOn(cluster.term().dispatcher, 'holdersOf').mockResolvedValue(['mounted at /mnt'])

    await expect(run('RollbackVirtualMachine', ROLLBACK)).rejects.toThrow(
      /"web-data".* is in use on/,
    )
    expect(getVm().status.phase).toBe('Running')
  })
})

describe('a read-only disk of a VM snapshot', () => {
  const ISO = { name: 'iso', spec: { sizeBytes: MIB, replicas: 2 } }

  async function clonedDisks(name: string, tenant?: string): Promise<readonly string[]> {
    await run('CloneVirtualMachine', { snapshot: 'shop/monday', name: `shop/${name}` }, tenant)
    return getVm(`shop/${name}`).spec.disks.map((disk) => disk.name)
  }

  beforeEach(async () => {
    await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {} } })
    await run('CreateVolume', ISO)
    await createVm([2, 2], 'shop')

    const { disks } = getVm('shop/web').spec
    const source = { type: 'Volume', volume: 'iso' } as const
    await updateVm(
      { disks: [...disks, { name: 'iso', source, bus: 'Scsi', readOnly: true }] },
      'shop/web',
    )
    await run('CreateVmSnapshot', SNAPSHOT, 'shop')
    await updateVm({ disks }, 'shop/web')
  })

  it('is shared with a clone, if the caller owns it', async () => {
    await expect(clonedDisks('copy', 'shop')).rejects.toThrow('does not own')
    expect(await clonedDisks('copy')).toContain('iso')
  })

  it('is left out of a clone once its volume is deleted', async () => {
    await run('DeleteVolume', { name: 'iso' })
    expect(await clonedDisks('copy', 'shop')).toEqual(['root', 'data', 'firmware'])
  })

  it("is not replaced by another owner's later volume of that name", async () => {
    await run('DeleteVolume', { name: 'iso' })
    await run('CreateVolume', ISO)
    expect(await clonedDisks('copy')).toEqual(['root', 'data', 'firmware'])
  })
})

describe('a VM snapshot that is labelled as expendable', () => {
  beforeEach(async () => {
    await createVm()
    await run('CreateVmSnapshot', { ...SNAPSHOT, labels: { [EXPENDABLE_LABEL]: 'true' } })
    await run('DeleteVirtualMachine', { name: 'web', keepVolumes: true })
  })

  it('keeps the snapshots of the remaining disks when one volume is deleted, and is deleted with the last volume', async () => {
    await run('DeleteVolume', { name: 'web-data' })
    await cluster.wait(10)
    expect(ids('snapshot')).toHaveLength(2)

    for (const name of ['web-root', 'web-firmware']) await run('DeleteVolume', { name })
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
  ])('%s changes nothing if it would exceed the quota %j', async (method, quota, request) => {
    await cluster.call('CreateTenant', { name: 'shop', spec: { quota } })
    await createVm([1, 1], 'shop')
    const { revision } = cluster.state
    await expect(run(method, request, 'shop')).rejects.toMatchObject({ reason: 'over-quota' })
    expect(cluster.state.revision).toBe(revision)
  })

  it('can use the same snapshot names, and cannot clone a VM with a priority that only an administrator may grant', async () => {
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

it('changes the generation ID with a rollback or clone, but not with an edit or restart', async () => {
  const idOf = (name = 'web'): unknown => desiredVmSpec(cluster.state, getVm(name), '').generationId
  await createVm()

  const seen = new Set([idOf()])
  await run('CreateVmSnapshot', SNAPSHOT)
  await updateVm({ compute: { ...getVm().spec.compute, vcpus: 2 } })
  await updateVm({ runPolicy: 'Halted' })
  await updateVm({ runPolicy: 'Always' })
  expect(seen.add(idOf()).size).toBe(1)
  await run('RollbackVirtualMachine', ROLLBACK)
  await cluster.wait(10)
  expect(seen.add(idOf()).size).toBe(2)
  await run('CloneVirtualMachine', CLONE)
  await cluster.wait(10)
  expect(seen.add(idOf('copy')).add(idOf()).size).toBe(3)
  await updateVm({ runPolicy: 'Halted' })
  await run('CreateSnapshot', { name: 'data', volume: 'web-data' })
  await run('RollbackSnapshot', { snapshot: 'data' })
  expect(seen.add(idOf()).size).toBe(4)
  await run('CloneVirtualMachine', { snapshot: 'monday', name: 'older' })
  expect(seen.add(idOf('older')).size).toBe(5)
  expect(seen).not.toContain(undefined)
})
