import { KeelsonError } from '@keelson/shared/errors'
import { createFakeClock } from '@keelson/shared/testing'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { type Command, decide } from '../../kinds/index.ts'
import {
  type ClusterState,
  checkInvariants,
  createClusterState,
  RECORD_SCHEMAS,
  recordKey,
} from '../../state/index.ts'
import {
  actionToCommands,
  arbitraryWalks,
  type CommandContext,
  createPopulatedWorld,
  createStamps,
  fingerprint,
  initializeCluster,
  populate,
  type Stamps,
  stampedCommand,
  type WalkAction,
  walkRunOptions,
} from '../../testing/index.ts'
import {
  type Change,
  createMemoryDisk,
  type MemoryDisk,
  type MemoryFaults,
  openMemoryStore,
} from '../index.ts'
import type { Commit } from './feed.ts'
import { loadState, stateCopier } from './loading.ts'
import { type Committed, createPipeline, type Pipeline } from './pipeline.ts'

interface Bench {
  readonly pipeline: Pipeline
  readonly disk: MemoryDisk
  readonly failures: KeelsonError[]
  readonly published: Commit[]
  /** Lets the group under way, and all after it, become durable. */
  flush(): Promise<void>
  /** Lets promises go on, with the group under way still not durable. */
  settle(): Promise<void>
}

/** A pipeline on an empty memory store whose flush takes 10 ms of a clock that stands still. */
function startPipeline(faults: MemoryFaults = {}, state = createClusterState()): Bench {
  const clock = createFakeClock()
  const disk = createMemoryDisk()
  const store = openMemoryStore(disk, { faults, delay: { clock, delayMs: () => 10 } })
  const failures: KeelsonError[] = []
  const published: Commit[] = []
  const pipeline = createPipeline({
    store,
    state,
    checked: true,
    onFailure: (error) => failures.push(error),
  })

  pipeline.feed.subscribe((commit) => published.push(commit))
  return {
    pipeline,
    disk,
    failures,
    published,
    flush: () => clock.advance(1_000),
    settle: () => clock.settle(),
  }
}

let uids = 0

function createClass(name: string, replicas = 1, dryRun = false): Command {
  return {
    type: 'CreateClass',
    stamp: { now: 1, actor: 'user/ada', uid: `uid-${uids++}` },
    name,
    labels: {},
    spec: {
      replicas,
      pool: '',
      poolKinds: [],
      poolSelector: '',
      failureDomain: 'rack',
      failureDomainMode: 'Same',
    },
    dryRun,
  }
}

function deleteClass(name: string): Command {
  return { type: 'DeleteClass', stamp: { now: 2, actor: 'user/ada', uid: 'none' }, name }
}

/** What became of a promise so far. */
function watched<T>(promise: Promise<T>): { readonly outcome: () => string } {
  let outcome = 'pending'
  promise.then(
    () => {
      outcome = 'done'
    },
    (error: KeelsonError) => {
      outcome = error.code
    },
  )

  return { outcome: () => outcome }
}

describe('the reply to a command', () => {
  it('is sent only once its transaction is durable', async () => {
    const { pipeline, disk, published, settle, flush } = startPipeline()
    const reply = watched(pipeline.submit(createClass('gold')))
    await settle()
    expect(pipeline.state.classes.has('gold')).toBe(true)
    expect([reply.outcome(), disk.revision, published.length]).toEqual(['pending', 0, 0])
    await flush()
    expect([reply.outcome(), disk.revision, published.length]).toEqual(['done', 1, 1])
  })

  it('is delayed until the state that the command read is durable, even if the command writes nothing', async () => {
    const { pipeline, settle, flush } = startPipeline()
    void pipeline.submit(createClass('gold'))
    await settle()

    const again = watched(pipeline.submit(createClass('gold')))
    await settle()
    expect(again.outcome()).toBe('pending')
    await flush()
    expect(again.outcome()).toBe('done')
  })

  it('is delayed, if it is a refusal, until the write that caused the refusal is durable', async () => {
    const { pipeline, settle, flush } = startPipeline()
    void pipeline.submit(createClass('gold'))
    void pipeline.submit(deleteClass('gold'))

    const again = watched(pipeline.submit(deleteClass('gold')))
    await settle()
    expect(again.outcome()).toBe('pending')
    await flush()
    expect(again.outcome()).toBe('NOT_FOUND')
  })

  it('contains the record exactly as that command wrote it, with its resource version', async () => {
    const { pipeline, flush } = startPipeline()
    const created = pipeline.submit(createClass('gold'))
    const deleted = pipeline.submit(deleteClass('gold'))
    await flush()

    const { revision, record } = await created
    expect(record('class', 'gold')?.meta.resourceVersion).toBe(revision)
    expect((await deleted).record('class', 'gold')).toBeUndefined()
    expect(pipeline.state.classes.has('gold')).toBe(false)
  })

  it('shows the would-be result of a dry run, and the state stays unchanged', async () => {
    const { pipeline, disk, published, flush } = startPipeline()
    const { record, revision } = await pipeline.submit(createClass('gold', 3, true))
    await flush()
    expect(record('class', 'gold')?.spec.replicas).toBe(3)
    expect([revision, pipeline.state.classes.size, disk.revision, published.length]).toEqual([
      0, 0, 0, 0,
    ])
  })

  it('is an error if the command is refused, and the state stays unchanged', async () => {
    const { pipeline, disk } = startPipeline()
    await expect(pipeline.submit(deleteClass('gold'))).rejects.toMatchObject({ code: 'NOT_FOUND' })
    expect([pipeline.state.revision, disk.revision]).toEqual([0, 0])
  })
})

describe('a transaction beyond the limits of the store', () => {
  it('is refused, changes nothing, and does not block the next transaction', async () => {
    const { pipeline, failures, flush } = startPipeline()
    const large = { ...createClass('large'), labels: { note: 'x'.repeat(2_000_000) } } as Command
    for (const dryRun of [true, false]) {
      await expect(pipeline.submit({ ...large, dryRun } as Command)).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
      })
    }

    expect([pipeline.state.revision, pipeline.state.classes.size]).toEqual([0, 0])

    const next = watched(pipeline.submit(createClass('small')))
    await flush()
    expect([next.outcome(), failures]).toEqual(['done', []])
  })
})

describe('readers of the cluster state', () => {
  it('wait until the writes that they can see are durable, but not for later writes', async () => {
    const { pipeline, settle, flush } = startPipeline()
    const idle = watched(pipeline.settled())
    await settle()
    expect(idle.outcome()).toBe('done')
    void pipeline.submit(createClass('gold'))

    const busy = watched(pipeline.settled())
    await settle()
    expect(busy.outcome()).toBe('pending')
    await flush()
    expect(busy.outcome()).toBe('done')
  })
})

describe('watchers of the transaction feed', () => {
  it('see transactions in order, each with the old and new values', async () => {
    const { pipeline, published, flush } = startPipeline()
    void pipeline.submit(createClass('gold'))
    void pipeline.submit(deleteClass('gold'))
    void pipeline.submit(createClass('gold', 2))
    await flush()
    expect(published.map(({ revision }) => revision)).toEqual([1, 2, 3])

    const shown = published.map(({ changes }) => {
      const change = changes.find(({ kind }) => kind === 'class')
      const replicas = (record: unknown) =>
        (record as { spec: { replicas: number } } | undefined)?.spec.replicas

      return [replicas(change?.before), replicas(change?.value)]
    })

    expect(shown).toEqual([
      [undefined, 1],
      [1, undefined],
      [undefined, 2],
    ])
  })

  it("never see a failed transaction's change to a record, even if an earlier change to that record was committed", async () => {
    let commits = 0
    const { pipeline, published, settle, flush } = startPipeline({
      beforeCommit: () => (++commits > 2 ? new KeelsonError('UNAVAILABLE', 'gone') : undefined),
    })

    const token = (user: string): Command => ({
      type: 'CreateUserToken',
      stamp: { now: 1, actor: 'user/ada', uid: 'uid' },
      id: 't1',
      secretSha256: 'hash',
      user,
      role: 'admin',
    })

    void pipeline.submit(token('durable'))
    await settle()

    // The second group is under way when the third transaction changes the same record.
    const lost = [pipeline.submit(token('lost')), pipeline.submit(token('lost too'))].map(watched)
    await flush()

    const users = published.flatMap(({ changes }) =>
      changes.flatMap((change) => (change.kind === 'userToken' ? change.value?.user : [])),
    )

    expect(users).toEqual(['durable'])
    expect(lost.map(({ outcome }) => outcome())).toEqual(['UNAVAILABLE', 'UNAVAILABLE'])
  })
})

describe('when the store fails a transaction', () => {
  const faultAt = (nth: number, error: KeelsonError): MemoryFaults => {
    let commits = 0
    return { beforeCommit: () => (++commits === nth ? error : undefined) }
  }

  it('all transactions in flight fail, and no later transaction is acknowledged', async () => {
    const error = new KeelsonError('UNAVAILABLE', 'the cable is out')
    const bench = startPipeline(faultAt(2, error))
    const { pipeline, failures, disk, settle, flush } = bench
    const first = watched(pipeline.submit(createClass('a')))
    await settle()

    // One group with the broken transaction and one behind it; then one more group.
    const broken = ['b', 'c'].map((name) => watched(pipeline.submit(createClass(name))))
    const reader = watched(pipeline.settled())
    const unchanged = watched(pipeline.submit(createClass('b')))
    await flush()
    expect(first.outcome()).toBe('done')
    expect([...broken, reader, unchanged].map(({ outcome }) => outcome())).toEqual(
      Array(4).fill('UNAVAILABLE'),
    )
    expect(failures).toEqual([error])
    await expect(pipeline.submit(createClass('d'))).rejects.toMatchObject({
      code: 'UNAVAILABLE',
      cause: error,
    })
    await expect(pipeline.settled()).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    expect([...disk.records.keys()].filter((key) => key.startsWith('class/'))).toEqual(['class/a'])
  })

  it('every watch ends, so that no client waits for changes that will never come', async () => {
    const { pipeline, flush } = startPipeline(faultAt(2, new KeelsonError('UNAVAILABLE', 'gone')))
    const seen: number[] = []
    const watching = (async () => {
      const { signal } = new AbortController()
      for await (const { revision } of pipeline.feed.follow(0, signal)) seen.push(revision)
    })()

    const ended = watched(watching)
    void pipeline.submit(createClass('a'))
    await flush()

    const lost = watched(pipeline.submit(createClass('b')))
    await flush()
    expect([seen, ended.outcome(), lost.outcome()]).toEqual([[1], 'UNAVAILABLE', 'UNAVAILABLE'])
  })

  it('the error says that the store is full if that is the cause', async () => {
    const full = new KeelsonError('RESOURCE_EXHAUSTED', '0 B free')
    const { pipeline, flush } = startPipeline(faultAt(1, full))
    const first = watched(pipeline.submit(createClass('a')))
    await flush()
    expect(first.outcome()).toBe('RESOURCE_EXHAUSTED')
    await expect(pipeline.submit(createClass('b'))).rejects.toMatchObject({
      code: 'RESOURCE_EXHAUSTED',
    })
  })

  it('the transaction may still have been committed, and retrying the command is safe', async () => {
    const { pipeline, disk, flush } = startPipeline({
      afterCommit: () => new KeelsonError('UNAVAILABLE', 'the answer got lost'),
    })

    const lost = pipeline.submit(createClass('a'))
    const refused = expect(lost).rejects.toMatchObject({
      code: 'UNAVAILABLE',
      reason: 'outcome-unknown',
    })

    await flush()
    await refused
    disk.crash()

    const store = openMemoryStore(disk)
    const state = await loadState(store)
    expect(state.classes.has('a')).toBe(true)

    const next = createPipeline({
      store,
      state,
      checked: true,
      onFailure: () => undefined,
    })

    await expect(next.submit(createClass('a'))).resolves.toMatchObject({ outcome: { name: 'a' } })
    expect(disk.revision).toBe(1)
  })
})

describe('stopping the commit pipeline', () => {
  it('finishes the transactions in flight and accepts no more', async () => {
    const { pipeline, failures, flush } = startPipeline()
    const first = watched(pipeline.submit(createClass('a')))
    const stopped = watched(pipeline.stop())
    await expect(pipeline.submit(createClass('b'))).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    expect([first.outcome(), stopped.outcome()]).toEqual(['pending', 'pending'])
    await flush()
    expect([first.outcome(), stopped.outcome()]).toEqual(['done', 'done'])

    const { signal } = new AbortController()
    await expect(pipeline.feed.follow(1, signal).next()).rejects.toThrow('is stopping')
    expect(failures).toEqual([])
  })
})

describe('loading the cluster state from the store', () => {
  const damaged: [name: string, key: string, text: string, message: string][] = [
    ['a key without a kind', 'zebra', '{"v":1,"r":{}}', 'store key "zebra" is not <kind>/<id>'],
    ['text that is not JSON', 'class/a', '{"v":1', 'record class/a is not readable'],
    ['a text without a form', 'class/a', '{"r":{}}', 'record class/a lacks a schema'],
  ]

  it.each(damaged)('refuses %s', async (_name, key, value, message) => {
    const store = openMemoryStore(createMemoryDisk())
    await store.commit({ guards: [], operations: [{ type: 'put', key, value }] })
    const loading = loadState(store)
    await expect(loading).rejects.toMatchObject({ code: 'DATA_LOSS' })
    await expect(loading).rejects.toThrow(message)
  })

  it('keeps the revision of a store whose records were all deleted', async () => {
    const store = openMemoryStore(createMemoryDisk())
    await store.commit({ guards: [], operations: [{ type: 'put', key: 'class/a', value: '{}' }] })
    await store.commit({ guards: [], operations: [{ type: 'delete', key: 'class/a' }] })
    expect((await loadState(store)).revision).toBe(2)
  })
})

interface Ending {
  readonly disk: MemoryDisk
  readonly state: ClusterState
  readonly stamps: Stamps
  /** Fingerprint of the state in memory by revision. */
  readonly history: ReadonlyMap<number, string>
  /** Revisions that were acknowledged to a caller. */
  readonly acknowledged: readonly number[]
  readonly published: readonly Commit[]
}

/** Takes a walk through a pipeline whose store crashes at the `crashAt`th transaction. */
async function walkUntilCrash(
  actions: readonly WalkAction[],
  crashAt: number,
  when: 'beforeCommit' | 'afterCommit',
): Promise<Ending> {
  const disk = createMemoryDisk()
  let commits = 0

  const fault = () => {
    if (++commits === crashAt) disk.crash()
    return undefined
  }

  const store = openMemoryStore(disk, { faults: { [when]: fault } })
  const state = createClusterState()
  const scene: CommandContext = { state, ...createStamps() }
  const parts = { store, state, checked: false, onFailure: () => undefined }
  const pipeline = createPipeline(parts)
  const published: Commit[] = []
  pipeline.feed.subscribe((commit) => published.push(commit))

  const history = new Map([[0, fingerprint(state)]])
  const replies: Promise<Committed | undefined>[] = []

  async function submitAll(commands: Iterable<Command>): Promise<void> {
    for (const command of commands) {
      scene.advance(1_000)
      replies.push(pipeline.submit(command).catch(() => undefined))
      history.set(state.revision, fingerprint(state))

      // Some go out together, some wait for those before.
      if (replies.length % 3 === 0) await replies.at(-1)
    }
  }

  // As in a new cluster. An older schema does not keep all of a record.
  const forms = { oldest: RECORD_SCHEMAS.newest, written: RECORD_SCHEMAS.newest }
  await submitAll([initializeCluster(scene)])
  await submitAll([stampedCommand(scene, 'SetRecordForms', '', { forms })])
  await submitAll(populate(scene))
  for (const action of actions) await submitAll(actionToCommands(scene, action))
  const acknowledged = (await Promise.all(replies)).flatMap((reply) => reply?.revision ?? [])
  disk.crash()
  return { disk, state, stamps: scene, history, acknowledged, published }
}

describe('after a crash at any point of a random command sequence', () => {
  it.each(['beforeCommit', 'afterCommit'] as const)(
    'the recovered state equals a state from before the crash, and includes every acknowledged write (%s)',
    async (when) => {
      const crashAt = fc.integer({ min: 1, max: 80 })
      await fc.assert(
        fc.asyncProperty(arbitraryWalks(40), crashAt, async (actions, nth) => {
          const { disk, history, acknowledged } = await walkUntilCrash(actions, nth, when)
          const state = await loadState(openMemoryStore(disk, { pageRecords: 7 }))
          expect(fingerprint(state)).toBe(history.get(state.revision))
          expect(state.revision).toBeGreaterThanOrEqual(Math.max(0, ...acknowledged))
        }),
        walkRunOptions(40),
      )
    },
  )

  it('a restarted coordinator makes the same decisions as one that never crashed', async () => {
    await fc.assert(
      fc.asyncProperty(arbitraryWalks(40), arbitraryWalks(20), async (actions, next) => {
        const { disk, state, stamps } = await walkUntilCrash(actions, 0, 'afterCommit')
        const loaded = await loadState(openMemoryStore(disk))
        const since = stamps.now()
        for (const action of next) {
          expect(outcomes(loaded, since, action)).toEqual(outcomes(state, since, action))
        }
      }),
      walkRunOptions(40),
    )
  })
})

describe('a copy of the cluster state that is updated by watching the store', () => {
  it("equals the leader's state, even if it receives only the latest value of each changed record", async () => {
    const together = fc.integer({ min: 1, max: 30 })
    await fc.assert(
      fc.asyncProperty(arbitraryWalks(60), together, async (actions, most) => {
        const { history, published, state } = await walkUntilCrash(actions, 0, 'afterCommit')
        const copy = createClusterState()
        const heard = new Map<string, Change>()
        for (const { changes, revision } of published) {
          for (const write of changes) {
            const key = recordKey(write.kind, write.id)
            const value = write.value && RECORD_SCHEMAS.encode(write, RECORD_SCHEMAS.newest)
            heard.set(key, { key, revision, value })
          }

          if (revision % most > 0 && revision < state.revision) continue

          stateCopier().follow(copy, [...heard.values()], revision)
          heard.clear()
          expect(fingerprint(copy)).toBe(history.get(revision))
          expect(checkInvariants(copy)).toEqual([])
        }

        expect(copy.revision).toBe(state.revision)
      }),
      walkRunOptions(20),
    )
  })

  it('treats a record with the same name but another UID as a new resource', () => {
    const { state } = createPopulatedWorld()
    const id = state.pools.sortedIds()[0]!
    const pool = state.pools.get(id)!
    const other = { ...pool, meta: { ...pool.meta, uid: 'another' } }
    const value = RECORD_SCHEMAS.encode({ kind: 'pool', value: other }, RECORD_SCHEMAS.newest)
    const revision = state.revision + 1
    stateCopier().follow(state, [{ key: `pool/${id}`, value, revision }], revision)
    expect(state.nodeIndex.candidate(id)!.pool.meta.uid).toBe('another')
  })
})

/** Decides and applies what an action means: writes, or the words of the refusal. */
function outcomes(state: ClusterState, since: number, action: WalkAction): unknown[] {
  const stamps = createStamps()
  stamps.advance(since - stamps.now() + state.revision * 1_000)
  const results: unknown[] = []
  for (const command of actionToCommands({ state, ...stamps }, action)) {
    try {
      const { writes } = decide(state, command)
      state.apply(writes, state.revision + 1)
      results.push(writes)
    } catch (error) {
      results.push((error as Error).message)
    }
  }

  return results
}
