import { KeelsonError } from '@keelson/shared/errors'
import { describe, expect, it } from 'vitest'
import { storeConformance } from './conformance.ts'
import { createMemoryDisk, createMemoryStore, openMemoryStore } from './memory.ts'
import { readAll, type Transaction } from './store.ts'

storeConformance('the memory engine', async () => {
  const disk = createMemoryDisk()
  let store = openMemoryStore(disk)
  return {
    store,
    async reopen() {
      await store.close()
      store = openMemoryStore(disk)
      return store
    },
    dispose: () => store.close(),
  }
})

const put = (key: string, value: string): Transaction => ({
  guards: [],
  operations: [{ type: 'put', key, value }],
})

describe('the simulated disk of the in-memory store', () => {
  it('keeps durable commits across a crash, and loses all others', async () => {
    const disk = createMemoryDisk()
    const store = openMemoryStore(disk)
    await store.commit(put('a', 'durable'))

    const lost = store.commit(put('b', 'under way'))
    disk.crash()
    await expect(lost).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    await expect(store.get('a')).rejects.toMatchObject({ code: 'UNAVAILABLE' })

    const next = openMemoryStore(disk)
    expect((await readAll(next, '')).records.map(({ key }) => key)).toEqual(['a'])
    await store.close()
    expect((await next.get('a'))?.value).toBe('durable')
  })

  it('can be opened by only one store at a time', async () => {
    const disk = createMemoryDisk()
    const store = openMemoryStore(disk)
    expect(() => openMemoryStore(disk)).toThrow('open in a store')
    await store.close()
    await openMemoryStore(disk).close()
  })

  it('can be cloned while it is in use', async () => {
    const disk = createMemoryDisk()
    const store = openMemoryStore(disk)
    await store.commit(put('a', '1'))

    const copy = openMemoryStore(disk.clone())
    await store.commit(put('a', '2'))
    expect(await copy.get('a')).toEqual({ key: 'a', value: '1', modRevision: 1 })
    expect(await copy.commit(put('a', '3'))).toBe(2)
    expect((await store.get('a'))?.value).toBe('2')
  })
})

describe('a fault injected into the in-memory store', () => {
  const full = new KeelsonError('RESOURCE_EXHAUSTED', 'disk full')

  it('before a commit stops the store, and no transaction of that commit group is applied', async () => {
    const disk = createMemoryDisk()
    const failsOn = (value: string) => (transaction: Transaction) =>
      transaction.operations.some((o) => o.type === 'put' && o.value === value) ? full : undefined

    const store = openMemoryStore(disk, { faults: { beforeCommit: failsOn('bad') } })
    await store.commit(put('a', 'good'))

    const codes = await Promise.allSettled(
      ['good', 'bad', 'good'].map((v) => store.commit(put('b', v))),
    )

    for (const result of codes) {
      expect(result).toMatchObject({ status: 'rejected', reason: { code: 'RESOURCE_EXHAUSTED' } })
    }

    await expect(store.commit(put('c', 'good'))).rejects.toMatchObject({
      code: 'RESOURCE_EXHAUSTED',
      message: 'the store stopped and must be reopened',
    })
    expect((await store.status()).failure).toBe('disk full')
    expect((await readAll(store, '')).records.map(({ key }) => key)).toEqual(['a'])
    await store.close()

    const reopened = openMemoryStore(disk)
    expect(await reopened.commit(put('b', 'good'))).toBe(2)
  })

  it('between commit and reply leaves a durable but unacknowledged commit', async () => {
    const disk = createMemoryDisk()
    const store = openMemoryStore(disk, { faults: { afterCommit: () => void disk.crash() } })
    await expect(store.commit(put('a', '1'))).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    expect((await openMemoryStore(disk).get('a'))?.value).toBe('1')
  })
})

describe('an in-memory store with a commit delay', () => {
  it('acknowledges a commit after the delay, and batches the commits that arrive meanwhile', async () => {
    const timers: { at: number; run: () => void }[] = []
    let now = 0
    const clock = {
      now: () => now,
      after(delayMs: number, run: () => void) {
        timers.push({ at: now + delayMs, run })
        return { cancel() {} }
      },
    }

    const turn = () => new Promise((resolve) => setImmediate(resolve))
    const store = createMemoryStore({ delay: { clock, delayMs: () => 5 } })
    const done: number[] = []
    const commit = (value: string) => store.commit(put('a', value)).then((r) => done.push(r))
    const first = commit('1')
    await turn()

    const others = [commit('2'), commit('3')]
    await turn()
    expect([done, timers.map(({ at }) => at), store.revision]).toEqual([[], [5], 0])
    now = 5
    timers.shift()?.run()
    await first
    await turn()
    expect([done, timers.map(({ at }) => at), store.revision]).toEqual([[1], [10], 1])
    now = 10
    timers.shift()?.run()
    await Promise.all(others)
    expect([done, timers, store.revision]).toEqual([[1, 2, 3], [], 3])
  })
})
