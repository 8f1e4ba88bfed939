import type { ObjectMeta } from '@keelson/shared/model'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import type { Command } from '../../kinds/index.ts'
import { createClusterState } from '../../state/index.ts'
import { createPipeline } from '../../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../../store/index.ts'
import { createStamps } from '../../testing/index.ts'
import { type WatchStep, watch } from './watch.ts'

interface Item {
  readonly meta: ObjectMeta
}

describe('a watch', () => {
  /** A pipeline on a memory store whose flush takes 10 ms of a clock that stands still. */
  function start() {
    const clock = createFakeClock()
    const stamps = createStamps()
    const delay = { clock, delayMs: () => 10 }
    const store = openMemoryStore(createMemoryDisk(), { delay })
    const state = createClusterState()
    const parts = { store, state, checked: true, onFailure: () => undefined }
    const pipeline = createPipeline(parts)
    const create = (name: string, labels: Record<string, string> = {}): Command => ({
      type: 'CreateClass',
      stamp: stamps.stamp(name),
      name,
      labels,
      spec: {
        replicas: 1,
        pool: '',
        poolKinds: [],
        poolSelector: '',
        failureDomain: 'rack',
        failureDomainMode: 'Same',
      },
    })

    const remove = (name: string): Command => ({
      type: 'DeleteClass',
      stamp: stamps.stamp(name),
      name,
    })

    const flush = () => clock.advance(1_000)
    return { pipeline, create, remove, flush, settle: () => clock.settle() }
  }

  /** Reads a watch of classes; `steps` fills as they come. */
  function read(
    { pipeline }: ReturnType<typeof start>,
    resourceVersion: number,
    matches: (item: Item) => boolean = () => true,
  ) {
    const abort = new AbortController()
    const steps: string[] = []
    const show = ({ type, item: shown, resourceVersion: at }: WatchStep<Item>) =>
      `${type} ${shown?.meta.name ?? '-'} @${at}`

    const done = (async () => {
      const options = { kind: 'class', table: pipeline.state.classes, resourceVersion } as const
      for await (const step of watch(pipeline, { ...options, matches, signal: abort.signal })) {
        steps.push(show(step))
      }
    })()

    return { steps, done, stop: () => abort.abort() }
  }

  it('sends the existing records, then a bookmark, then every change', async () => {
    const bench = start()
    const { pipeline, create, remove, flush } = bench
    void pipeline.submit(create('a'))
    void pipeline.submit(create('b'))
    await flush()

    const watcher = read(bench, 0)
    await flush()
    void pipeline.submit(create('c'))
    void pipeline.submit(remove('a'))
    await flush()
    watcher.stop()
    await watcher.done
    expect(watcher.steps).toEqual([
      'Added a @0',
      'Added b @0',
      'Bookmark - @2',
      'Added c @3',
      'Deleted a @4',
    ])
  })

  it('sends no change before it is durable', async () => {
    const bench = start()
    void bench.pipeline.submit(bench.create('a'))

    const watcher = read(bench, 0)
    await bench.settle()
    expect(watcher.steps).toEqual([])
    await bench.flush()
    expect(watcher.steps).toEqual(['Added a @0', 'Bookmark - @1'])
    watcher.stop()
    await watcher.done
  })

  it('sends only the later changes, not the existing records, when it resumes from a given revision', async () => {
    const bench = start()
    for (const name of ['a', 'b', 'c']) void bench.pipeline.submit(bench.create(name))
    await bench.flush()

    const watcher = read(bench, 2)
    await bench.settle()
    watcher.stop()
    await watcher.done
    expect(watcher.steps).toEqual(['Bookmark - @2', 'Added c @3'])
  })

  it('omits records that do not match its filter', async () => {
    const bench = start()
    const watcher = read(bench, 0, ({ meta }) => meta.labels.tier === 'gold')
    await bench.settle()
    void bench.pipeline.submit(bench.create('a', { tier: 'gold' }))
    void bench.pipeline.submit(bench.create('b', { tier: 'lead' }))
    void bench.pipeline.submit(bench.remove('b'))
    await bench.flush()
    watcher.stop()
    await watcher.done
    expect(watcher.steps).toEqual(['Bookmark - @0', 'Added a @1'])
  })

  it('is refused if it asks to start at a future revision', async () => {
    const bench = start()
    await expect(read(bench, 7).done).rejects.toMatchObject({
      code: 'OUT_OF_RANGE',
      message: 'revision 7 is in the future, the newest is 0',
    })
  })
})
