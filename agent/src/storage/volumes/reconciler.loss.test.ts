/** Data that was once created is reported as lost when it disappears, and is never recreated. */
import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { describe, expect, it } from 'vitest'
import { createMemoryLedger, type Ledger } from '../../ledger/index.ts'
import { writeFakeVolume } from '../pools/index.ts'
import { desiredReplica, desiredSnapshot, desiredState } from './fixture.ts'
import { createTestReconciler, HOUR_MS } from './reconciler-fixture.ts'

const LOST_SNAPSHOT = 'its data is gone from pool p1; it is not taken again'

describe('the storage reconciler after data loss', () => {
  it('reports a vanished pool without recreating it, and recovers when the pool returns', async () => {
    const wanted = [desiredReplica('v1', { provisioned: true }), desiredReplica('v2')]
    const node = createTestReconciler(desiredState({ replicas: [desiredReplica('v1')] }))
    await node.clock.advance(1)

    const hidden = node.disk.pools.get('/srv/p1')!
    node.disk.pools.delete('/srv/p1')
    node.want(desiredState({ generation: 2, replicas: wanted }))
    await node.clock.advance(20_000)
    expect(node.pool()).toMatchObject({ phase: 'Failed' })
    expect(node.pool()?.message).toContain('pool directory /srv/p1 has vanished')
    expect(node.replica('v1')?.phase).toBe('Failed')
    expect(node.replica('v2')?.phase).not.toBe('Ready')
    expect(node.disk.pools.size).toBe(0)
    node.disk.pools.set('/srv/p1', hidden)
    await node.clock.advance(70_000)
    expect(node.pool()).toMatchObject({ phase: 'Ready' })
    expect(node.replica('v1')?.phase).toBe('Ready')
    expect(node.replica('v2')?.phase).toBe('Ready')
    await node.reconciler.stop()
  })

  it('never replaces lost data by an empty volume', async () => {
    const node = createTestReconciler(desiredState({ replicas: [desiredReplica('v1')] }))
    await node.clock.advance(1)

    const volume = node.disk.pools.get('/srv/p1')?.volumes.get('v1')
    writeFakeVolume(volume!, 0, 'precious')
    node.disk.pools.get('/srv/p1')?.volumes.delete('v1')
    await node.clock.advance(20_000)
    expect(node.replica('v1')?.phase).toBe('Failed')
    expect(node.replica('v1')?.message).toContain('is gone from pool p1; it is not created again')
    await node.clock.advance(HOUR_MS)
    expect(node.disk.pools.get('/srv/p1')?.volumes.size).toBe(0)
    await node.reconciler.stop()
  })

  it('never retakes a lost snapshot, even after an agent restart', async () => {
    const replicas = [desiredReplica('v1')]
    const first = createTestReconciler(
      desiredState({ replicas, snapshots: [desiredSnapshot('s1')] }),
    )

    await first.clock.advance(1)
    expect(first.snapshot('s1')?.phase).toBe('Ready')

    const { disk } = first
    disk.pools.get('/srv/p1')?.snapshots.delete('s1')
    await first.clock.advance(20_000)
    expect(first.snapshot('s1')).toMatchObject({ phase: 'Failed', message: LOST_SNAPSHOT })
    await first.reconciler.stop()

    const snapshots = [desiredSnapshot('s1', { provisioned: true })]
    const second = createTestReconciler(desiredState({ generation: 2, replicas, snapshots }), {
      disk,
    })

    await second.clock.advance(HOUR_MS)
    expect(second.snapshot('s1')).toMatchObject({ phase: 'Failed', message: LOST_SNAPSHOT })
    expect(disk.pools.get('/srv/p1')?.snapshots.size).toBe(0)
    second.want(
      desiredState({
        generation: 3,
        replicas,
        snapshots: [desiredSnapshot('s1', { intent: 'Absent' })],
      }),
    )
    await second.clock.advance(1)
    expect(second.snapshot('s1')?.phase).toBe('Absent')
    await second.reconciler.stop()
  })
})

describe('a newly created replica or snapshot', () => {
  const wanted = desiredState({
    replicas: [desiredReplica('v1')],
    snapshots: [desiredSnapshot('s1')],
  })

  const marks = ({ ledger }: ReturnType<typeof createTestReconciler>) => {
    const { replicas = [], snapshots = [] } = ledger.current() ?? {}
    return [...replicas, ...snapshots].map(({ provisioned }) => provisioned)
  }

  /** An in-memory ledger whose `recordMade` calls go through the given hook. */
  function ledgerWith(recordMade: (record: () => Promise<void>) => Promise<void>): Ledger {
    const ledger = createMemoryLedger('n1', wanted)
    return { ...ledger, recordMade: (items) => recordMade(() => ledger.recordMade(items)) }
  }

  it('stays Pending until the node has recorded its creation on disk, in a write that several items can share', async () => {
    let writes = 0
    const node = createTestReconciler(wanted, {
      ledger: ledgerWith(async (record) => {
        writes++
        await sleep(node.clock, 1_000)
        await record()
      }),
    })

    await node.clock.advance(500)
    expect(node.disk.pools.get('/srv/p1')?.snapshots.has('s1')).toBe(true)
    expect(node.replica('v1')).toMatchObject({ phase: 'Pending', message: 'being created' })
    expect(node.replica('v1')).toMatchObject({ sizeBytes: 0, devicePath: '' })
    expect(node.snapshot('s1')).toMatchObject({ phase: 'Pending', message: 'being taken' })
    expect(node.snapshot('s1')?.method).toBeUndefined()
    await node.clock.advance(600)
    expect(marks(node)).toEqual([true, false])
    expect(node.replica('v1')?.phase).toBe('Ready')
    expect(node.snapshot('s1')?.phase).toBe('Pending')
    node.want(
      desiredState({
        generation: 2,
        replicas: ['v1', 'v2', 'v3'].map((uid) => desiredReplica(uid)),
        snapshots: wanted.snapshots,
      }),
    )
    await node.clock.advance(3_000)
    expect(marks(node)).toEqual([true, true, true, true])
    for (const uid of ['v1', 'v2', 'v3']) expect(node.replica(uid)?.phase).toBe('Ready')
    expect(node.snapshot('s1')?.phase).toBe('Ready')
    expect(writes).toBe(3)
    await node.clock.advance(HOUR_MS)
    expect(writes).toBe(3)
    await node.reconciler.stop()
  })

  it('is reported as Failed if its data is lost during an agent restart, even before the coordinator knows that it was created', async () => {
    const first = createTestReconciler(wanted)
    await first.clock.advance(1)
    expect(first.snapshot('s1')?.phase).toBe('Ready')

    const { disk, ledger } = first
    void first.reconciler.stop()
    disk.pools.get('/srv/p1')?.snapshots.delete('s1')

    const second = createTestReconciler(undefined, { disk, ledger })
    await second.clock.advance(1)
    expect(second.snapshot('s1')).toMatchObject({ phase: 'Failed', message: LOST_SNAPSHOT })

    // The coordinator has not heard of it yet.
    second.want(wanted)
    await second.clock.advance(HOUR_MS)
    expect(second.snapshot('s1')).toMatchObject({ phase: 'Failed', message: LOST_SNAPSHOT })
    expect(disk.pools.get('/srv/p1')?.snapshots.size).toBe(0)
    await second.reconciler.stop()
  })

  it('is created again if its data is lost after an agent crash, provided that it was never recorded or reported', async () => {
    const ledger = ledgerWith(() => new Promise(() => undefined))
    const first = createTestReconciler(wanted, { ledger })
    await first.clock.advance(HOUR_MS)
    expect(first.replica('v1')?.phase).toBe('Pending')
    expect(first.snapshot('s1')?.phase).toBe('Pending')
    expect(marks(first)).toEqual([false, false])

    const stopped = first.reconciler.stop()
    await first.clock.advance(6_000)
    await stopped

    const { disk } = first
    disk.pools.get('/srv/p1')?.snapshots.delete('s1')

    const second = createTestReconciler(wanted, { disk })
    await second.clock.advance(1)
    expect(second.snapshot('s1')?.phase).toBe('Ready')
    expect(marks(second)).toEqual([true, true])
    await second.reconciler.stop()
  })

  it('stays Pending while the node cannot record its creation, without blocking other items', async () => {
    let full = true
    const tries: number[] = []
    const node = createTestReconciler(wanted, {
      ledger: ledgerWith(async (record) => {
        tries.push(node.clock.now())
        if (full) throw new KeelsonError('UNAVAILABLE', 'cannot write the ledger: no space')

        await record()
      }),
    })

    await node.clock.advance(1)

    const message = 'created, but not recorded: cannot write the ledger: no space'
    expect(node.replica('v1')).toMatchObject({ phase: 'Pending', message })
    await node.clock.advance(300_000)
    expect(node.replica('v1')).toMatchObject({ phase: 'Pending', message })
    expect(node.snapshot('s1')).toMatchObject({ phase: 'Pending', message })
    expect(node.applied()).toBe(1)

    const waits = tries.slice(1).map((at, index) => at - tries[index]!)
    expect(waits.length).toBeGreaterThan(8)
    expect(waits.length).toBeLessThan(16)

    for (const [index, wait] of waits.entries()) {
      expect(wait).toBeGreaterThanOrEqual(Math.min(60_000, 1_000 * 2 ** index) / 2)
    }

    full = false
    await node.clock.advance(60_000)
    expect(node.replica('v1')).toMatchObject({ phase: 'Ready', message: '' })
    expect(node.snapshot('s1')).toMatchObject({ phase: 'Ready', message: '' })
    await node.reconciler.stop()
  })
})
