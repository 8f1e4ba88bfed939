import { KeelsonError } from '@keelson/shared/errors'
import { createLogger } from '@keelson/shared/logging'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { afterEach, describe, expect, it } from 'vitest'
import type { Term } from '../api/index.ts'
import type { Command } from '../kinds/index.ts'
import { createRecordSchemas, RECORD_SCHEMAS } from '../state/index.ts'
import {
  createMemoryDisk,
  type MemoryDisk,
  openMemoryStore,
  readAll,
  type Store,
} from '../store/index.ts'
import { createStamps } from '../testing/index.ts'
import { DEFAULT_LIMITS, runInTerm, startTerms, type Terms } from './terms.ts'

/** Terms on one disk; `fail` is asked before each transaction and at each opening. */
function bench(disk: MemoryDisk = createMemoryDisk(), lost?: AbortSignal) {
  const clock = createFakeClock()
  const stamps = createStamps()
  const serving: boolean[] = []
  const lines: string[] = []
  const outdated: KeelsonError[] = []
  const faults: { commit?: KeelsonError; open?: KeelsonError; close?: KeelsonError } = {}
  let opened = 0
  const statusErrors: KeelsonError[] = []
  const openStore = async () => ({ store: await openDisk(), ...(lost && { lost }) })

  async function openDisk(): Promise<Store> {
    if (faults.open) throw faults.open

    opened++
    const store = openMemoryStore(disk, { faults: { beforeCommit: () => faults.commit } })
    return {
      ...store,
      get revision() {
        return store.revision
      },
      async status() {
        if (statusErrors.length > 0) throw statusErrors.shift()
        return store.status()
      },
      async close() {
        await store.close()
        if (faults.close) throw faults.close
      },
    }
  }

  const start = async (forms = RECORD_SCHEMAS) => {
    terms = await startTerms({
      forms,
      clock,
      rng: seededRng(1),
      log: createLogger({ process: 'coordinator', write: (line) => lines.push(line) }),
      limits: DEFAULT_LIMITS,
      checked: true,
      openStore,
      createAuthority: async () => ({ certificatePem: 'certificate', privateKeyPem: 'private' }),
      onServing: (now) => serving.push(now),
      onOutdated: (error) => outdated.push(error),
    })

    return terms
  }

  const createClass = (name: string): Command => ({
    type: 'CreateClass',
    stamp: stamps.stamp(name),
    name,
    labels: {},
    spec: {
      replicas: 1,
      pool: '',
      poolKinds: [],
      poolSelector: '',
      failureDomain: 'rack',
      failureDomainMode: 'Same',
    },
  })

  return {
    clock,
    disk,
    faults,
    statusErrors,
    serving,
    lines,
    outdated,
    start,
    createClass,
    opened: () => opened,
  }
}

let terms: Terms | undefined
afterEach(async () => {
  await terms?.stop()
  terms = undefined
})

const classes = ({ pipeline }: Term) => pipeline.state.classes.sortedIds()

describe("a coordinator's first leadership term", () => {
  it('creates the cluster in an empty store, only once', async () => {
    const first = bench()
    const { cluster, authority } = (await first.start()).current().pipeline.state
    expect(authority.get('ca')?.certificatePem).toBe('certificate')
    await terms?.stop()

    const second = bench(first.disk)
    const again = (await second.start()).current().pipeline.state
    expect(again.cluster.get('info')).toEqual(cluster.get('info'))
  })

  it('still uses the newest schema version after a crash between the first two commits of cluster creation', async () => {
    const first = bench()
    first.statusErrors.push(new KeelsonError('INTERNAL', 'crashed'))
    await expect(first.start()).rejects.toThrow('crashed')
    const { cluster } = (await bench(first.disk).start()).current().pipeline.state
    expect(cluster.get('info')?.forms?.written).toBe(RECORD_SCHEMAS.newest)
  })

  it('is retried after an etcd timeout, and creates the cluster with the newest schema version', async () => {
    const { opened, start, statusErrors } = bench(undefined, new AbortController().signal)
    statusErrors.push(new KeelsonError('DEADLINE_EXCEEDED', 'no answer in time'))
    const { cluster } = (await start()).current().pipeline.state
    expect(opened()).toBe(2)
    expect(cluster.get('info')?.forms?.written).toBe(RECORD_SCHEMAS.newest)
  })

  it.each([{}, { forms: { oldest: 1, written: 21 } }])(
    'raises a store from before the upgrade window (%j) in its first transaction',
    async (old) => {
      const { disk, start } = bench()
      const store = openMemoryStore(disk)
      const value = JSON.stringify({ v: 1, r: { clusterId: 'c1', createdAt: 0, ...old } })
      const ca = JSON.stringify({ v: 1, r: { certificatePem: 'CA', privateKeyPem: 'key' } })
      const operations = [
        { type: 'put', key: 'cluster/info', value },
        { type: 'put', key: 'authority/ca', value: ca },
      ] as const

      await store.commit({ guards: [], operations })
      const revision = await store.commit({ guards: [], operations })
      await store.close()

      const { records } = await readAll((await start()).current().store, '')
      const first = records.find(({ modRevision }) => modRevision === revision + 1)
      expect(JSON.parse(first!.value)).toMatchObject({
        v: RECORD_SCHEMAS.oldestWritable,
        r: { reason: 'RecordFormChanged' },
      })
    },
  )

  it('throws to the caller if it cannot begin, and is not retried in the background', async () => {
    const { faults, start, clock, opened } = bench()
    faults.open = new KeelsonError('DATA_LOSS', 'page 7 is damaged')
    await expect(start()).rejects.toBe(faults.open)
    faults.open = undefined as never
    faults.commit = new KeelsonError('RESOURCE_EXHAUSTED', '0 B free')
    await expect(start()).rejects.toMatchObject({ code: 'RESOURCE_EXHAUSTED' })
    expect(opened()).toBe(1)
    await clock.advance(60_000)
    expect(opened()).toBe(1)
    expect(clock.nextTimerAt()).toBeUndefined()
  })
})

describe('a store with records in a newer schema version', () => {
  const OLDER = createRecordSchemas([])
  const NEWER = createRecordSchemas([{ adds: ['settings'] }])
  const newer = { code: 'FAILED_PRECONDITION', reason: 'newer-records' }

  it('is refused at startup by a coordinator of an older version', async () => {
    const { disk, start } = bench()
    const { current } = await start(NEWER)
    expect(current().pipeline.state.cluster.get('info')?.forms?.written).toBe(2)
    await terms?.stop()
    await expect(bench(disk).start(OLDER)).rejects.toMatchObject(newer)

    // Also where what is not known is met first.
    const store = openMemoryStore(disk)
    const operations = [{ type: 'put', key: 'aardvark/a', value: '{"v":2,"r":{}}' }] as const
    await store.commit({ guards: [], operations })
    await store.close()
    await expect(bench(disk).start(OLDER)).rejects.toMatchObject(newer)
  })

  it('makes a former leader of an older version report that it is outdated, instead of reopening the store in a loop', async () => {
    const { clock, createClass, faults, opened, outdated, start } = bench()
    const { current } = await start(OLDER)
    const { store, pipeline } = current()
    await store.commit({
      guards: [],
      operations: [{ type: 'put', key: 'cluster/info', value: '{"v":2,"r":{}}' }],
    })
    faults.commit = new KeelsonError('UNAVAILABLE', 'another coordinator writes')
    await pipeline.submit(createClass('lost')).catch(() => undefined)
    await clock.advance(60_000)
    expect(outdated).toMatchObject([newer])
    await expect(runInTerm({ current }, clock, () => 'done')).rejects.toMatchObject(newer)
    expect(opened()).toBe(2)
  })
})

describe('when the store refuses a transaction', () => {
  it('the next leadership term begins with only the durable records', async () => {
    const { clock, faults, serving, start, createClass } = bench()
    const { current } = await start()
    const first = current()
    await first.pipeline.submit(createClass('durable'))
    faults.commit = new KeelsonError('UNAVAILABLE', 'the cable is out')

    const lost = first.pipeline.submit(createClass('lost'))
    await expect(lost).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    expect(classes(first)).toEqual(['durable', 'lost'])
    expect(current).toThrow('the coordinator cannot use its store and is retrying')
    expect(serving).toEqual([true, false])
    faults.commit = undefined as never
    await clock.advance(1_000)
    expect(current()).not.toBe(first)
    expect(classes(current())).toEqual(['durable'])
    expect(serving).toEqual([true, false, true])
    await current().pipeline.submit(createClass('later'))
    await expect(first.pipeline.submit(createClass('sand'))).rejects.toMatchObject({
      code: 'UNAVAILABLE',
    })
    expect(classes(current())).toEqual(['durable', 'later'])
  })

  it('the sessions and watches of the current leadership term are closed', async () => {
    const { clock, faults, start, createClass } = bench()
    const { current } = await start()
    const { pipeline, dispatcher } = current()
    const watching = pipeline.feed.follow(pipeline.state.revision, new AbortController().signal)
    const watched = expect(watching.next()).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    faults.commit = new KeelsonError('UNAVAILABLE', 'the cable is out')
    await pipeline.submit(createClass('lost')).catch(() => undefined)
    await watched
    await clock.advance(0)

    const session = dispatcher.accept({
      node: 'n0',
      address: '',
      offer: () => true,
      close: () => undefined,
    })

    const hello = { node: 'n0', clusterId: '', ledgerGeneration: 0 }
    const said = session.receive({ type: 'hello', hello: hello as never })
    await expect(said).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  })

  it('an interrupted request is retried in the next leadership term', async () => {
    const { clock, faults, start, createClass } = bench()
    const leading = await start()
    faults.commit = new KeelsonError('UNAVAILABLE', 'the leader lease was lost')

    const submit = ({ pipeline }: Term) => pipeline.submit(createClass('wanted'))
    const done = runInTerm(leading, clock, submit)
    await clock.advance(500)
    faults.commit = undefined as never
    await clock.advance(5_000)
    await done
    expect(classes(leading.current())).toEqual(['wanted'])
  })

  it('a full disk is reported until space is freed', async () => {
    const { clock, faults, start, createClass } = bench()
    const { current } = await start()
    faults.commit = new KeelsonError('RESOURCE_EXHAUSTED', '0 B free')

    const lost = current().pipeline.submit(createClass('lost'))
    await expect(lost).rejects.toMatchObject({ code: 'RESOURCE_EXHAUSTED' })
    expect(current).toThrow(
      expect.objectContaining({ code: 'RESOURCE_EXHAUSTED', details: ['0 B free'] }),
    )
    faults.commit = undefined as never
    await clock.advance(1_000)
    await current().pipeline.submit(createClass('later'))
  })

  it('opening the store is retried with growing backoff', async () => {
    const { clock, faults, lines, start, createClass, opened } = bench()
    const { current } = await start()
    faults.commit = new KeelsonError('UNAVAILABLE', 'the cable is out')
    faults.open = new KeelsonError('UNAVAILABLE', 'no such device')
    await current()
      .pipeline.submit(createClass('lost'))
      .catch(() => undefined)
    await clock.advance(60_000)
    expect(current).toThrow(expect.objectContaining({ code: 'UNAVAILABLE' }))

    const tries = lines.filter((line) => line.includes('trying again')).length
    expect(tries).toBeGreaterThan(10)
    expect(tries).toBeLessThan(40)
    faults.open = undefined as never
    faults.commit = undefined as never
    await clock.advance(6_000)
    expect(classes(current())).toEqual([])
    expect(opened()).toBe(2)
  })

  it('an error while closing the store does not prevent the next leadership term', async () => {
    const { clock, faults, lines, start, createClass } = bench()
    const { current } = await start()
    faults.commit = new KeelsonError('UNAVAILABLE', 'the cable is out')
    faults.close = new KeelsonError('UNAVAILABLE', 'the thread is gone')
    await current()
      .pipeline.submit(createClass('lost'))
      .catch(() => undefined)
    await clock.settle()
    expect(lines.some((line) => line.includes('did not close well'))).toBe(true)
    faults.commit = undefined as never
    faults.close = undefined as never
    await clock.advance(1_000)
    await current().pipeline.submit(createClass('later'))
  })
})

describe('stopping the coordinator', () => {
  it('ends the current leadership term and does not begin another', async () => {
    const { clock, start, opened, disk } = bench()
    const { current, stop } = await start()
    await stop()
    expect(current).toThrow(expect.objectContaining({ code: 'UNAVAILABLE' }))
    await clock.advance(60_000)
    expect(opened()).toBe(1)
    expect(clock.nextTimerAt()).toBeUndefined()

    // The disk is free for the next process.
    await openMemoryStore(disk).close()
  })

  it('does not wait for a store that is not opening', async () => {
    const { clock, faults, start, createClass } = bench()
    const { current, stop } = await start()
    faults.commit = new KeelsonError('UNAVAILABLE', 'the cable is out')
    faults.open = faults.commit
    await current()
      .pipeline.submit(createClass('lost'))
      .catch(() => undefined)
    await clock.advance(3_000)
    await stop()
    expect(clock.nextTimerAt()).toBeUndefined()
  })
})
