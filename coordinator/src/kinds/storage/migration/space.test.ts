/** Copies of existing data need physical space, whatever a thin pool may overcommit. */
import type { StoragePool } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import {
  changePool,
  fillVolume,
  type ModelCluster,
  prepareCluster,
  runSteps,
  SCENARIOS,
} from '../../../testing/operations/index.ts'
import { diskCopyOrderOf } from './on-nodes.ts'

const GIB = 2 ** 30
const X_TO_Q = { volume: 'x', pool: 'q' }
const Y_TO_Q = { volume: 'y', pool: 'q' }
const VMS = ['vm create x --volumes x', 'vm create y --volumes y']
const NOT_THIN = /is not thin, and needs its full 30 GiB physically free: a new replica is on/

/**
 * The volumes x and y in a/p have 10 GiB of data in 30 GiB each. Of the other pools, only `target`
 * has more free space than its reserve of 5 GiB.
 */
async function prepare(target: string, freeGib: number, vms = VMS): Promise<ModelCluster> {
  const others = [...'bcdef']
  const cluster = await prepareCluster({
    layout: 'unreplicated',
    prepare: [
      'volume delete v',
      ...others.map((node) => `node cordon ${node}`),
      // The full source pool has no space for a staging replica.
      'class create remote --access Remote',
      'volume create x --size 30GiB --class remote',
      'volume create y --size 30GiB --class remote',
      ...others.map((node) => `node uncordon ${node}`),
      'pool a q LVM_THIN 100GiB',
      ...vms,
    ],
  })

  const { state } = cluster

  for (const id of ['x', 'y']) fillVolume(cluster, id, 10 * GIB)

  for (const id of state.pools.sortedIds()) {
    setPool(cluster, id, { freeBytes: (id === target ? freeGib : 5) * GIB })
  }

  return cluster
}

function setPool(cluster: ModelCluster, id: string, status: Partial<StoragePool['status']>): void {
  changePool(cluster, id, status, /* overcommitPercent */ 1_000)
}

function runUntilCopying(cluster: ModelCluster): void {
  for (const _ of cluster.steps()) {
    if (cluster.state.volumes.get('x')!.status.migration?.stage === 'Copying') return
  }
}

describe.each([
  ['a live migration', VMS, 'MigrateVolume', { nodes: ['b'] }],
  ['an offline migration', [], 'MigrateVolume', { nodes: ['b'] }],
  ['a replica move', [], 'MoveReplica', { fromNode: 'a', toNode: 'b', toPool: '' }],
] as const)('%s', (_, vms, type, request) => {
  it('is refused if the copied data would leave the target pool with less than its minimum free space', async () => {
    const { attempt } = await prepare('b/p', 14, [...vms])

    expect(JSON.stringify(attempt(type, { ...request, volume: 'x' }))).toContain(
      'the copy needs 10 GiB; 14 GiB are physically free, of which 5 GiB must stay free',
    )
  })

  it('reserves space in the target pool while it runs, so that a second copy that would not fit is refused', async () => {
    const { attempt, run, settle, state } = await prepare('b/p', 20, [...vms])
    run(type, 'x', { ...request, volume: 'x' })

    const refusal = attempt(type, { ...request, volume: 'y' })
    expect(JSON.stringify(refusal)).toContain('other copies need 10 GiB')

    settle()
    expect(state.nodeIndex.candidate('b/p')).toMatchObject({ incomingBytes: 0, replicaCount: 1 })
  })
})

it('with local access, a copy to another node also needs space on the node that writes it', async () => {
  const cluster = await prepare('b/p', 20, ['class update remote'])
  const request = { volume: 'x', nodes: ['b'] }

  const refusal = cluster.attempt('MigrateVolume', request)
  expect(refusal?.message).toContain('does not fit in pool a/p')
  expect(refusal?.details.join()).toContain('unless the class has --access remote')

  setPool(cluster, 'a/p', { freeBytes: 20 * GIB })
  expect(cluster.attempt('MigrateVolume', request)).toBeUndefined()
})

it.each([[VMS], [[]]])(
  'a drain moves one volume and reports the other as blocked if the target pool has space for only one (VMs: %j)',
  async (vms) => {
    const { run } = await prepare('b/p', 20, vms)
    const { drain } = run('DrainNode', 'a', { node: 'a', concurrency: 0 })

    expect(drain?.moves).toMatchObject([{ toNode: 'b' }])
    expect(drain?.blockers.map(({ subject }) => subject)).toContain('volume/y')
  },
)

it('a live storage migration tells the agent to make a sparse copy, limited to the space that the target pool can spare', async () => {
  const cluster = await prepare('a/q', 20)
  expect(cluster.run('MigrateVolume', 'x', X_TO_Q).notes).toEqual(['live copy from a/p to a/q'])
  runUntilCopying(cluster)

  const order = diskCopyOrderOf(cluster.state, 'x', 'a')
  expect(order).toMatchObject({ isSparse: true, limitBytes: 15 * GIB })
})

it.for([
  [28, 40, undefined],
  [28, 34, true],
  [26, 40, true],
] as const)(
  'with %i of 30 GiB allocated and %i GiB free, the sparse mode of a live copy is %s',
  async ([dataGib, freeGib, isSparse]) => {
    const cluster = await prepare('a/q', freeGib)
    fillVolume(cluster, 'x', dataGib * GIB)
    cluster.run('MigrateVolume', 'x', X_TO_Q)
    runUntilCopying(cluster)

    expect(diskCopyOrderOf(cluster.state, 'x', 'a')).toHaveProperty('isSparse', isSparse)
  },
)

it('fails a storage migration if other volumes fill its target pool meanwhile', async () => {
  const cluster = await prepare('a/q', 20)
  const { operation = '' } = cluster.run('MigrateVolume', 'x', X_TO_Q)
  runUntilCopying(cluster)

  setPool(cluster, 'a/q', { freeBytes: 4 * GIB })
  cluster.settle()

  expect(cluster.state.operations.get(operation)?.message).toMatch(/only 4 GiB .* stays on a\/p/)
  expect(cluster.state.nodeIndex.candidate('a/q')?.replicaCount).toBe(0)
})

it('if the target pool does not zero new blocks, an offline migration is refused and a live migration copies the full size', async () => {
  const cluster = await prepare('a/q', 90, [VMS[0]!])
  setPool(cluster, 'a/q', { unzeroed: true })

  expect(cluster.attempt('MigrateVolume', Y_TO_Q)?.details[0]).toContain('lvchange --zero y')
  expect(cluster.run('MigrateVolume', 'x', X_TO_Q).notes?.[1]).toContain('is not thin')
  expect(cluster.state.volumes.get('x')!.status.migration?.isSparse).toBeUndefined()
})

describe('a live storage migration to a pool that does not zero new blocks', () => {
  it("reserves the volume's full size in the target pool, and warns of that in a dry run", async () => {
    const cluster = await prepare('a/q', 60)
    setPool(cluster, 'a/q', { unzeroed: true })

    const { notes } = cluster.run('MigrateVolume', 'x', { ...X_TO_Q, dryRun: true })
    expect(notes?.[1]).toMatch(NOT_THIN)

    cluster.run('MigrateVolume', 'x', X_TO_Q)

    const refusal = cluster.attempt('MigrateVolume', Y_TO_Q)
    expect(refusal?.message).toMatch(/the copy needs 30 GiB.* other copies need 30 GiB/)
    expect(refusal?.details[0]).toMatch(NOT_THIN)
  })

  it('makes the dry run of a VM migration or drain warn that the copy will not be thin-provisioned', async () => {
    const cluster = await prepare('b/p', 60)
    setPool(cluster, 'b/p', { unzeroed: true })

    const move = { name: 'x', toNode: 'b', withLocalDisks: true, dryRun: true }
    expect(cluster.run('MoveVirtualMachine', 'x', move).notes?.[0]).toMatch(NOT_THIN)

    const { drain } = cluster.run('DrainNode', 'a', { node: 'a', concurrency: 0, dryRun: true })
    expect(drain?.moves).toMatchObject([{ warning: expect.stringMatching(NOT_THIN) }])
  })
})

describe('the migration of a VM with two local disks', () => {
  const VM = ['vm create both --volumes x,y']
  const MOVE = { name: 'both', toNode: 'b', withLocalDisks: true }

  it('is refused if the target pool has space for only one of the disks', async () => {
    const cluster = await prepare('b/p', 20, VM)
    expect(() => cluster.run('MoveVirtualMachine', 'both', MOVE)).toThrow('cannot be placed')
  })

  it('reserves space for each disk exactly once in the target pool, at every step', async () => {
    const cluster = await prepare('b/p', 25, VM)
    const { nodeIndex, virtualMachines } = cluster.state

    cluster.run('MoveVirtualMachine', 'both', MOVE)
    expect(nodeIndex.candidate('b/p')?.incomingBytes).toBe(20 * GIB)

    for (const _ of cluster.steps()) {
      expect(nodeIndex.candidate('b/p')?.promisedBytes).toBe(60 * GIB)
    }

    expect(virtualMachines.get('both')?.status.node).toBe('b')
  })
})

describe('a volume that is created from existing data', () => {
  it("needs no free space as a copy-on-write clone, but twice the size of the source's data as a full clone", async () => {
    const cluster = await prepare('a/p', 24, [])
    await cluster.script('volume clone x --to shared')

    setPool(cluster, 'a/p', { reflink: false })
    await expect(cluster.script('volume clone y --to full')).rejects.toThrow(
      'the copy needs 20 GiB',
    )

    setPool(cluster, 'a/p', { freeBytes: 25 * GIB })
    await cluster.script('volume clone y --to full')
    expect(cluster.state.nodeIndex.candidate('a/p')?.incomingBytes).toBe(20 * GIB)

    cluster.settle()
    expect(cluster.state.nodeIndex.candidate('a/p')?.incomingBytes).toBe(0)
  })

  it('gets its second replica in the only pool with enough free space, and reserves the space there', async () => {
    const cluster = await prepare('e/p', 20, [])
    await cluster.script('volume clone x --to first --replicas 2')

    expect(cluster.state.nodeIndex.candidate('e/p')?.incomingBytes).toBe(10 * GIB)
    await expect(cluster.script('volume clone y --to second --replicas 2')).rejects.toThrow(
      'does not fit',
    )
  })

  it.each(['BackupRestore', 'VirtualMachineImport'] as const)(
    'reserves pool space while its %s operation runs, and releases the reservation afterwards',
    async (kind) => {
      const [scenario] = SCENARIOS[kind]
      const cluster = await prepareCluster(scenario)
      const isReserved = (): boolean =>
        cluster.state.nodeIndex.candidates().some((one) => one.incomingBytes > 0)

      await runSteps(cluster, scenario.start)
      expect(isReserved()).toBe(true)

      cluster.settle()
      expect(isReserved()).toBe(false)
    },
  )
})

it("a replica move reserves space for the volume's snapshots in the target pool, and is refused if they do not fit", async () => {
  const cluster = await prepare('b/p', 0, [])
  await cluster.script('snapshot create s --volume x')
  cluster.settle()

  setPool(cluster, 'b/p', { freeBytes: 14 * GIB })
  await expect(cluster.script('volume move x --from a --to b')).rejects.toThrow('copy-space')

  setPool(cluster, 'b/p', { freeBytes: 15 * GIB })
  await cluster.script('volume move x --from a --to b')
  expect(cluster.state.nodeIndex.candidate('b/p')?.incomingBytes).toBe(10 * GIB)
})
