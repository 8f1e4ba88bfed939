import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { describe, expect, it } from 'vitest'
import { createFakeDisk, rebootFakeDisk } from '../pools/index.ts'
import { desiredPool, desiredReplica, desiredSnapshot, desiredState, MIB } from './fixture.ts'
import { createTestReconciler, HOUR_MS } from './reconciler-fixture.ts'

const names = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`)

describe('the reconciler', () => {
  it('brings the node to its desired state, and then stays idle', async () => {
    const node = createTestReconciler(
      desiredState({
        generation: 3,
        replicas: [desiredReplica('v1')],
        snapshots: [desiredSnapshot('s1')],
      }),
    )

    expect(node.reconciler.observed()).toBeUndefined()
    await node.clock.advance(10)
    expect(node.pool()).toMatchObject({ phase: 'Ready', totalBytes: 1024 * MIB })
    expect(node.replica('v1')).toMatchObject({ phase: 'Ready', devicePath: '/dev/fake/v1' })
    expect(node.snapshot('s1')).toMatchObject({ phase: 'Ready', method: 'Reflink' })
    expect(node.applied()).toBe(3)

    const changes = node.changes()
    const calls = node.calls.length
    await node.clock.advance(50_000)
    expect(node.changes()).toBe(changes)
    expect(node.calls.slice(calls)).toEqual([])
    await node.reconciler.stop()
  })

  it('reports the status of disk tasks along with the other items', async () => {
    const diskTasks = [{ id: 't1', diskUid: 'd1', type: 'Wipe', until: HOUR_MS }] as const
    const node = createTestReconciler(desiredState({ diskTasks }))
    await node.clock.advance(10)

    const task = { id: 't1', phase: 'Failed', message: 'this agent does not support disk tasks' }
    expect([...(node.reconciler.observed()?.diskTasks.values() ?? [])]).toEqual([task])
    node.want(desiredState({ generation: 2 }))
    await node.clock.advance(10)
    expect(node.reconciler.observed()?.diskTasks.size).toBe(0)
    await node.reconciler.stop()
  })

  it('keeps a pool Ready when adding a disk fails, and reports the error', async () => {
    const node = createTestReconciler(desiredState(), {
      wrap: (driver) => ({
        ...driver,
        async listPool(pool) {
          const listing = await driver.listPool(pool)
          return { ...listing, state: { ...listing.state, repair: '/dev/sdc is not part of it' } }
        },
        async preparePool(pool) {
          await driver.preparePool(pool)
          throw new KeelsonError('FAILED_PRECONDITION', 'disk /dev/sdc is in use')
        },
      }),
    })

    await node.clock.advance(60_000)
    expect(node.pool()).toMatchObject({ phase: 'Ready', message: 'disk /dev/sdc is in use' })
    await node.reconciler.stop()
  })

  it('rescans a nearly full pool every few seconds', async () => {
    const looks = async (freeBytes: number) => {
      let count = 0
      const node = createTestReconciler(desiredState(), {
        wrap: (driver) => ({
          ...driver,
          async listPool(pool) {
            count++
            const listing = await driver.listPool(pool)
            return { ...listing, state: { ...listing.state, totalBytes: 100, freeBytes } }
          },
        }),
      })

      await node.clock.advance(60_000)
      await node.reconciler.stop()
      return count
    }

    expect(await looks(50)).toBeLessThan(8)
    expect(await looks(15)).toBeGreaterThan(15)
  })

  it('changes nothing without a desired state, but reports that it has inspected the node', async () => {
    const disk = createFakeDisk({ totalBytes: MIB })
    const node = createTestReconciler(undefined, { disk })
    await node.clock.advance(HOUR_MS)
    expect(node.calls).toEqual([])
    expect(node.reconciler.observed()).toMatchObject({ appliedGeneration: 0 })
    node.want(desiredState())
    await node.clock.advance(1)
    expect(node.pool()).toMatchObject({ phase: 'Ready' })
    await node.reconciler.stop()
  })

  it('reattaches devices after a reboot, using only the stored desired state', async () => {
    const disk = createFakeDisk({ totalBytes: 1024 * MIB })
    const before = createTestReconciler(
      desiredState({ replicas: [desiredReplica('v1'), desiredReplica('v2')] }),
      {
        disk,
      },
    )

    await before.clock.advance(10)
    await before.reconciler.stop()
    rebootFakeDisk(disk)

    const provisioned = { provisioned: true }
    const node = createTestReconciler(
      desiredState({
        replicas: [desiredReplica('v1', provisioned), desiredReplica('v2', provisioned)],
      }),
      { disk },
    )

    await node.clock.advance(10)
    expect(node.replica('v1')).toMatchObject({ phase: 'Ready', kernelDevice: '/dev/fake-v1' })
    expect(node.replica('v2')?.phase).toBe('Ready')
    expect(node.calls).toEqual(['0 ensureVolume v1', '0 ensureVolume v2', '0 reclaim'])
    rebootFakeDisk(disk)
    await node.clock.advance(16_000)
    expect(node.replica('v1')?.phase).toBe('Ready')
    expect(disk.pools.get('/srv/p1')?.volumes.get('v1')?.attached).toBe(true)
    await node.reconciler.stop()
  })

  it('runs other steps while many long copies are running', async () => {
    const volumes = names('v', 20)
    const node = createTestReconciler(
      desiredState({
        replicas: volumes.map((uid) => desiredReplica(uid)),
        snapshots: volumes.map((volumeUid) => desiredSnapshot(`s-${volumeUid}`, { volumeUid })),
      }),
      {
        async before({ method }) {
          if (method === 'createSnapshot') await sleep(node.clock, HOUR_MS)
        },
      },
    )

    await node.clock.advance(1_000)
    expect(node.calls.filter((call) => call.includes('createSnapshot'))).toHaveLength(4)
    expect(node.replica('v19')?.phase).toBe('Ready')
    node.want(
      desiredState({
        generation: 2,
        replicas: [...volumes, 'new'].map((uid) => desiredReplica(uid)),
        snapshots: volumes.map((volumeUid) => desiredSnapshot(`s-${volumeUid}`, { volumeUid })),
      }),
    )
    await node.clock.advance(1_000)
    expect(node.replica('new')?.phase).toBe('Ready')
    await node.clock.advance(6 * HOUR_MS)
    for (const uid of volumes) expect(node.snapshot(`s-${uid}`)?.phase).toBe('Ready')
    await node.reconciler.stop()
  })

  it('runs up to eight storage steps concurrently, and never starts the same step twice', async () => {
    const volumes = names('v', 30)
    const running = new Map<string, number>()
    let most = 0
    const node = createTestReconciler(
      desiredState({ replicas: volumes.map((uid) => desiredReplica(uid)) }),
      {
        async before({ method, uid }) {
          if (method !== 'ensureVolume') return

          expect(running.has(uid)).toBe(false)
          running.set(uid, 1)
          most = Math.max(most, running.size)
          await sleep(node.clock, 5_000)
          running.delete(uid)
        },
      },
    )

    for (let i = 0; i < 20; i++) {
      node.reconciler.trigger()
      await node.clock.advance(1_000)
    }

    expect(most).toBe(8)
    for (const uid of volumes) expect(node.replica(uid)?.phase).toBe('Ready')
    expect(node.calls.filter((call) => call.includes('ensureVolume'))).toHaveLength(30)
    await node.reconciler.stop()
  })

  it('reports a failed step and retries it with backoff, or immediately if the desired state changes', async () => {
    let broken = true
    const node = createTestReconciler(
      desiredState({ replicas: [desiredReplica('v1'), desiredReplica('v2')] }),
      {
        before({ method, uid }) {
          if (broken && method === 'ensureVolume' && uid === 'v1') {
            throw new KeelsonError('RESOURCE_EXHAUSTED', 'no space', { details: ['1 MiB missing'] })
          }
        },
      },
    )

    await node.clock.advance(300_000)
    expect(node.replica('v1')).toMatchObject({
      phase: 'Failed',
      message: 'no space; 1 MiB missing',
    })
    expect(node.replica('v2')?.phase).toBe('Ready')
    expect(node.applied()).toBe(1)

    const tries = node.calls
      .filter((call) => call.endsWith('ensureVolume v1'))
      .map((call) => Number(call.split(' ')[0]))

    const waits = tries.slice(1).map((at, index) => at - tries[index]!)
    expect(waits.length).toBeGreaterThan(8)
    expect(waits.length).toBeLessThan(16)

    for (const [index, wait] of waits.entries()) {
      const ceiling = Math.min(60_000, 1_000 * 2 ** index)
      expect(wait).toBeGreaterThanOrEqual(ceiling / 2)
      expect(wait).toBeLessThanOrEqual(ceiling)
    }

    // The item stays Failed while a retry is running.
    broken = false
    node.want(
      desiredState({
        generation: 2,
        replicas: [desiredReplica('v1', { sizeBytes: 2 * MIB }), desiredReplica('v2')],
      }),
    )
    await node.clock.advance(1)
    expect(node.replica('v1')).toMatchObject({ phase: 'Ready', sizeBytes: 2 * MIB })
    await node.reconciler.stop()
  })

  it('retries and rescans on time although the clock is set back', async () => {
    let broken = true
    const node = createTestReconciler(desiredState({ replicas: [desiredReplica('v1')] }), {
      before({ method }) {
        if (broken && method === 'ensureVolume') throw new KeelsonError('UNAVAILABLE', 'booting')
      },
    })

    await node.clock.advance(1)
    expect(node.replica('v1')?.phase).toBe('Failed')
    broken = false
    node.clock.set(-2 * HOUR_MS)
    await node.clock.advance(2_000)
    expect(node.replica('v1')?.phase).toBe('Ready')
    node.clock.set(-2 * HOUR_MS)
    rebootFakeDisk(node.disk)
    await node.clock.advance(31_000)
    expect(node.disk.pools.get('/srv/p1')?.volumes.get('v1')?.attached).toBe(true)
    await node.reconciler.stop()
  })

  it('keeps a volume usable when growing it fails, and reports the error', async () => {
    const node = createTestReconciler(desiredState({ replicas: [desiredReplica('v1')] }), {
      disk: createFakeDisk({ totalBytes: 4 * MIB }),
    })

    await node.clock.advance(1)

    const pools = [desiredPool('p1', { kind: 'FILE' })]
    await node.reconciler.stop()

    const thick = createTestReconciler(desiredState({ pools, replicas: [desiredReplica('v1')] }), {
      disk: createFakeDisk({ totalBytes: 4 * MIB }),
    })

    await thick.clock.advance(1)
    thick.want(
      desiredState({
        generation: 2,
        pools,
        replicas: [desiredReplica('v1', { sizeBytes: 9 * MIB })],
      }),
    )
    await thick.clock.advance(1)
    expect(thick.replica('v1')).toMatchObject({ phase: 'Ready', sizeBytes: MIB })
    expect(thick.replica('v1')?.message).toContain('growing volume v1 needs 8 MiB')
    await thick.reconciler.stop()
  })

  describe('when an item is deleted during its creation', () => {
    const making = desiredState({
      replicas: [desiredReplica('v1')],
      snapshots: [desiredSnapshot('s1')],
    })

    const leaving = desiredState({
      generation: 2,
      replicas: [desiredReplica('v1')],
      snapshots: [desiredSnapshot('s1', { intent: 'Absent' })],
    })

    it('cancels the creation, and reports Absent only after the step has ended', async () => {
      const node = createTestReconciler(making, {
        wrap: (driver) => ({
          ...driver,
          async createSnapshot(pool, wanted, call) {
            await sleep(node.clock, HOUR_MS, call?.signal).catch(() => undefined)

            // Tidying up takes its time.
            await sleep(node.clock, 3_000)
            call?.signal?.throwIfAborted()
            return driver.createSnapshot(pool, wanted, call)
          },
        }),
      })

      await node.clock.advance(1_000)
      expect(node.snapshot('s1')).toMatchObject({ phase: 'Pending', message: 'being taken' })
      node.want(leaving)
      await node.clock.advance(2_000)
      expect(node.snapshot('s1')).toMatchObject({ phase: 'Pending', message: 'being stopped' })
      await node.clock.advance(2_000)
      expect(node.snapshot('s1')).toMatchObject({ phase: 'Absent' })
      node.want(desiredState({ generation: 3, replicas: [desiredReplica('v1')] }))
      await node.clock.advance(1)
      expect(node.snapshot('s1')).toBeUndefined()
      await node.reconciler.stop()
    })

    it.each([
      ['succeeds despite the cancellation', false],
      ['has its effect but fails', true],
    ])('still removes the item if the cancelled creation step %s', async (_, fails) => {
      const node = createTestReconciler(making, {
        async before({ method }) {
          if (method === 'createSnapshot') await sleep(node.clock, 5_000)
        },
        after({ method }) {
          if (fails && method === 'createSnapshot') throw new KeelsonError('CANCELLED', 'stopped')
        },
        // A driver that notices the abort too late.
        wrap: (driver) => ({
          ...driver,
          createSnapshot: (pool, wanted) => driver.createSnapshot(pool, wanted),
        }),
      })

      await node.clock.advance(1_000)
      node.want(leaving)

      const phases = new Set<string | undefined>()
      for (let i = 0; i < 60; i++) {
        await node.clock.advance(100)
        const isThere = node.disk.pools.get('/srv/p1')?.snapshots.has('s1')
        if (node.snapshot('s1')?.phase === 'Absent') expect(isThere).toBe(false)

        phases.add(node.snapshot('s1')?.phase)
      }

      expect(node.snapshot('s1')?.phase).toBe('Absent')
      expect(phases).toEqual(new Set(['Pending', 'Absent']))
      await node.reconciler.stop()
    })
  })

  it('is not blocked by an unresponsive pool', async () => {
    let hangs = true
    const node = createTestReconciler(
      desiredState({
        pools: [desiredPool('p1'), desiredPool('p2')],
        replicas: [desiredReplica('v1'), desiredReplica('v2', { poolUid: 'p2' })],
      }),
      {
        async before({ method, poolUid }) {
          if (method === 'listPool' && poolUid === 'p2' && hangs) await sleep(node.clock, HOUR_MS)
        },
      },
    )

    await node.clock.advance(11_000)
    expect(node.replica('v1')?.phase).toBe('Ready')
    expect(node.pool('p2')?.message).toContain('takes more than 10 s')
    hangs = false
    node.want(
      desiredState({
        generation: 2,
        pools: [desiredPool('p1'), desiredPool('p2')],
        replicas: [desiredReplica('v3'), desiredReplica('v2', { poolUid: 'p2' })],
      }),
    )
    await node.clock.advance(1)
    expect(node.replica('v3')?.phase).toBe('Ready')
    await node.clock.advance(HOUR_MS)
    expect(node.replica('v2')?.phase).toBe('Ready')
    await node.reconciler.stop()
  })

  it('reports the progress of a copy at most every two seconds', async () => {
    const node = createTestReconciler(
      desiredState({ replicas: [desiredReplica('v1')], snapshots: [desiredSnapshot('s1')] }),
      {
        wrap: (driver) => ({
          ...driver,
          async createSnapshot(pool, wanted, call) {
            for (let copied = 0; copied <= 100; copied++) {
              call?.onProgress?.({ copiedBytes: copied * MIB, totalBytes: 100 * MIB })
              await sleep(node.clock, 100, call?.signal)
            }

            return driver.createSnapshot(pool, wanted, call)
          },
        }),
      },
    )

    await node.clock.advance(500)

    const before = node.changes()
    await node.clock.advance(8_000)
    expect(node.changes() - before).toBe(4)
    expect(node.snapshot('s1')).toMatchObject({ phase: 'Pending', copiedBytes: 80 * MIB })
    expect(node.snapshot('s1')?.message).toBe('copied 80 MiB of 100 MiB')
    await node.reconciler.stop()
  })

  it("empties a pool's trash when that is due, and removes a pool with all its contents on request", async () => {
    const node = createTestReconciler(
      desiredState({ replicas: [desiredReplica('v1')], snapshots: [desiredSnapshot('s1')] }),
    )

    await node.clock.advance(1)
    node.want(
      desiredState({
        generation: 2,
        replicas: [desiredReplica('v1', { intent: 'Absent' })],
        snapshots: [desiredSnapshot('s1', { intent: 'Absent' })],
      }),
    )
    await node.clock.advance(1)
    expect(node.replica('v1')?.phase).toBe('Absent')
    expect(node.disk.pools.get('/srv/p1')?.trash).toHaveLength(2)
    await node.clock.advance(100_000)
    expect(node.disk.pools.get('/srv/p1')?.trash).toHaveLength(0)
    node.want(desiredState({ generation: 3, pools: [desiredPool('p1', { intent: 'Absent' })] }))
    await node.clock.advance(1)
    expect(node.pool()?.phase).toBe('Absent')
    expect(node.disk.pools.size).toBe(0)
    await node.clock.advance(100_000)
    expect(node.pool()?.phase).toBe('Absent')
    await node.reconciler.stop()
  })

  it('does not loop tightly on a step that succeeds without effect', async () => {
    const node = createTestReconciler(desiredState({ replicas: [desiredReplica('v1')] }), {
      wrap: (driver) => ({
        ...driver,
        ensureVolume: async (pool, volume, call) => ({
          ...(await driver.ensureVolume(pool, volume, call)),
          ready: false,
        }),
      }),
    })

    await node.clock.advance(30_000)

    const tries = node.calls.filter((call) => call.includes('ensureVolume')).length
    expect(tries).toBeGreaterThanOrEqual(1)
    expect(tries).toBeLessThan(8)
    await node.reconciler.stop()
  })

  it('aborts running steps when stopped, and leaves volumes unchanged', async () => {
    const node = createTestReconciler(
      desiredState({ replicas: [desiredReplica('v1')], snapshots: [desiredSnapshot('s1')] }),
      {
        wrap: (driver) => ({
          ...driver,
          async createSnapshot(pool, wanted, call) {
            await sleep(node.clock, HOUR_MS, call?.signal)
            return driver.createSnapshot(pool, wanted, call)
          },
        }),
      },
    )

    await node.clock.advance(1_000)
    await node.reconciler.stop()
    expect(node.disk.pools.get('/srv/p1')?.volumes.get('v1')?.attached).toBe(true)
    expect(node.disk.pools.get('/srv/p1')?.snapshots.size).toBe(0)
    await node.clock.advance(HOUR_MS)
    expect(node.clock.nextTimerAt()).toBeUndefined()
  })
})
