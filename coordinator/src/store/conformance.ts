/**
 * Defines the test suite that every store backend must pass. It states the contract of `Store` and
 * nothing that only one engine does. The only product file that imports vitest; nothing but tests
 * imports it.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { systemClock } from '@keelson/shared/runtime'
import * as fc from 'fast-check'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { restoreBackup, writeBackup } from './backup.ts'
import { arbitraryTransactions, checkAgainstModel, type ModelFixture } from './conformance-model.ts'
import {
  type Guard,
  ITEM_OVERHEAD_BYTES,
  MAX_KEY_BYTES,
  MAX_TRANSACTION_BYTES,
  MAX_TRANSACTION_ITEMS,
  type Operation,
  readAll,
  type Store,
  type Transaction,
} from './store.ts'

/** A store under test and the place its data is in. */
export interface StoreFixture extends ModelFixture {
  /** Closes the store and removes its data. */
  dispose(): Promise<void>
}

const put = (key: string, value: string): Operation => ({ type: 'put', key, value })
const remove = (key: string): Operation => ({ type: 'delete', key })
const writes = (...operations: Operation[]): Transaction => ({ guards: [], operations })
const guarded = (guards: readonly Guard[], ...operations: Operation[]): Transaction => ({
  guards,
  operations,
})

const absent = (key: string): Guard => ({ key, modRevision: 0 })

/** The error's code, or `ok`. */
const outcomeOf = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    () => 'ok',
    (error) => (error instanceof KeelsonError ? error.code : `not a KeelsonError: ${error}`),
  )

/** Runs the suite; `open` makes an empty store each time. */
export function storeConformance(name: string, open: () => Promise<StoreFixture>): void {
  describe(`${name} keeps the contract of Store`, () => {
    let fixture: StoreFixture
    let store: Store
    beforeEach(async () => {
      fixture = await open()
      store = fixture.store
    })
    afterEach(() => fixture.dispose())

    const use: Use = {
      store: () => store,
      reopen: async () => {
        store = await fixture.reopen()
        return store
      },
    }

    describe('transactions', () => describeTransactions(use))
    describe('snapshots', () => describeSnapshots(use))
    describe('limits', () => describeLimits(use))
    describe('backups', () => describeBackups(use, open))
    describe('safety properties', () => describeProperties(open))
  })
}

interface Use {
  store(): Store
  reopen(): Promise<Store>
}

function describeTransactions({ store, reopen }: Use): void {
  it('can put records, which can then be read and deleted', async () => {
    const first = await store().commit(writes(put('a', '1'), put('b', 'größe ✓')))
    expect(await store().get('b')).toEqual({ key: 'b', value: 'größe ✓', modRevision: first })

    const second = await store().commit(writes(put('a', '2'), remove('b')))
    expect(second).toBeGreaterThan(first)
    expect(store().revision).toBe(second)
    expect(await store().get('a')).toEqual({ key: 'a', value: '2', modRevision: second })
    expect(await store().get('b')).toBeUndefined()
  })

  it('apply all their operations, or none if a guard condition fails', async () => {
    const revision = await store().commit(writes(put('a', '1')))
    const cases: [Guard, string][] = [
      [{ key: 'a', modRevision: revision }, 'ok'],
      [{ key: 'a', modRevision: revision }, 'ABORTED'],
      [absent('a'), 'ABORTED'],
      [absent('z'), 'ok'],
      [{ key: 'z', modRevision: 1 }, 'ABORTED'],
    ]

    for (const [index, [guard, outcome]] of cases.entries()) {
      const value = String(index)
      const transaction = guarded([guard], put('a', value), put(`b${index}`, value))
      expect(await outcomeOf(store().commit(transaction)), JSON.stringify(guard)).toBe(outcome)

      const applied = outcome === 'ok'
      expect((await store().get('a'))?.value === value).toBe(applied)
      expect((await store().get(`b${index}`)) !== undefined).toBe(applied)
    }
  })

  it('have their guard conditions evaluated after all earlier transactions', async () => {
    const outcomes = await Promise.all([
      outcomeOf(store().commit(guarded([absent('name')], put('name', 'first')))),
      outcomeOf(store().commit(guarded([absent('name')], put('name', 'second')))),
      outcomeOf(store().commit(writes(remove('name')))),
      outcomeOf(store().commit(guarded([absent('name')], put('name', 'third')))),
    ])

    expect(outcomes).toEqual(['ok', 'ABORTED', 'ok', 'ok'])
    expect((await store().get('name'))?.value).toBe('third')
  })

  it('are committed in call order when they are concurrent', async () => {
    const calls = Array.from({ length: 300 }, (_, index) =>
      store().commit(writes(put('last', String(index)), put(`k${index}`, 'x'))),
    )

    const revisions = await Promise.all(calls)
    expect(revisions).toEqual(revisions.toSorted((a, b) => a - b))

    const { records } = await readAll(store(), 'k')
    const written = new Map(records.map(({ key, modRevision }) => [key, modRevision]))
    expect(revisions.map((_, index) => written.get(`k${index}`))).toEqual(revisions)
    expect((await store().get('last'))?.value).toBe('299')
  })

  it('do not advance the revision if they change nothing', async () => {
    const revision = await store().commit(writes(put('a', '1')))
    expect(await store().commit(writes(remove('nothing')))).toBe(revision)
    expect(await store().commit(guarded([{ key: 'a', modRevision: revision }]))).toBe(revision)
    expect(await store().commit(writes(put('a', '1')))).toBeGreaterThan(revision)
  })

  it('are durable: the store has the same records and revision after it is reopened', async () => {
    for (let index = 0; index < 50; index++) {
      await store().commit(writes(put(`k${index % 20}`, `v${index}`), remove(`k${index - 3}`)))
    }

    const before = await readAll(store(), '')
    const reopened = await reopen()
    expect(await readAll(reopened, '')).toEqual(before)
    expect(reopened.revision).toBe(before.revision)
    expect(await reopened.commit(writes(put('next', '1')))).toBeGreaterThan(before.revision)
  })

  it('are finished if pending when the store is closed, and later calls are refused', async () => {
    const pending = store().commit(writes(put('a', '1')))
    const closing = store().close()
    expect(await outcomeOf(store().commit(writes(put('b', '1'))))).toBe('UNAVAILABLE')
    await closing
    await store().close()
    expect(await outcomeOf(pending)).toBe('ok')

    const closed = store()
    const calls: [string, () => Promise<unknown>][] = [
      ['commit', () => closed.commit(writes(put('b', '1')))],
      ['get', () => closed.get('a')],
      ['range', () => readAll(closed, '')],
      ['status', () => closed.status()],
    ]

    for (const [method, call] of calls) {
      expect([method, await outcomeOf(call())]).toEqual([method, 'UNAVAILABLE'])
    }

    expect((await (await reopen()).get('a'))?.value).toBe('1')
  })

  it('are reflected in the record count and newest revision that the store reports', async () => {
    await store().commit(writes(put('a', '1'), put('b', '1')))
    const revision = await store().commit(writes(put('a', '2'), remove('b'), put('c', '1')))
    const status = await store().status()
    expect(status).toMatchObject({ keys: 2, revision })
    expect(status.sizeBytes).toBeGreaterThan(0)
    expect(status.failure).toBeUndefined()
  })
}

function describeSnapshots({ store }: Use): void {
  it('return the records under a key prefix in key order', async () => {
    const keys = ['b/2', 'a', 'b/10', 'b/', 'b', 'b0', 'c/~', 'B/1', 'b/2/x']
    await store().commit(writes(...keys.map((key) => put(key, `value of ${key}`))))

    const under = async (prefix: string) =>
      (await readAll(store(), prefix)).records.map((record) => record.key)

    expect(await under('')).toEqual([...keys].sort())
    expect(await under('b/')).toEqual(['b/', 'b/10', 'b/2', 'b/2/x'])
    expect(await under('b/2')).toEqual(['b/2', 'b/2/x'])
    expect(await under('c/~')).toEqual(['c/~'])
    expect(await under('d')).toEqual([])
  })

  it("report the store's revision even if the key range is empty", async () => {
    const revision = await store().commit(writes(put('a', '1')))
    expect(await readAll(store(), 'none/')).toEqual({ revision, records: [] })
  })

  it('stay consistent across many pages while commits continue', async () => {
    const size = 5000
    for (let start = 0; start < size; start += 100) {
      await store().commit(
        writes(...Array.from({ length: 100 }, (_, i) => put(`k/${start + i}`, 'old'))),
      )
    }

    const { revision } = store()
    const seen: string[] = []
    let pages = 0
    for await (const page of store().range('k/')) {
      pages++
      expect(page.revision).toBe(revision)

      for (const record of page.records) {
        expect(record.value).toBe('old')
        seen.push(record.key)
      }

      await store().commit(writes(put('k/0', 'new'), remove('k/4999'), put(`k/zz${pages}`, 'new')))
      await store().commit(writes(...Array.from({ length: 100 }, (_, i) => put(`k/${i}`, 'new'))))
    }

    expect(pages).toBeGreaterThan(1)
    expect(seen).toEqual(Array.from({ length: size }, (_, i) => `k/${i}`).sort())
    expect((await store().get('k/0'))?.value).toBe('new')
  })

  it('can be abandoned before their last record is read', async () => {
    await store().commit(writes(put('a', '1')))

    for await (const page of store().range('')) {
      expect(page.records.length).toBe(1)
      break
    }

    expect(await store().commit(writes(put('a', '2')))).toBe(store().revision)
  })
}

function describeLimits({ store }: Use): void {
  const many = (count: number) => Array.from({ length: count }, (_, index) => put(`k${index}`, 'x'))
  const room = MAX_TRANSACTION_BYTES - ITEM_OVERHEAD_BYTES - 1
  const cases: [string, Transaction, string][] = [
    ['the most operations', writes(...many(MAX_TRANSACTION_ITEMS)), 'ok'],
    ['one operation too many', writes(...many(MAX_TRANSACTION_ITEMS + 1)), 'INVALID_ARGUMENT'],
    [
      'the most operations plus a guard',
      guarded([absent('g')], ...many(MAX_TRANSACTION_ITEMS)),
      'INVALID_ARGUMENT',
    ],
    ['the largest value', writes(put('k', 'x'.repeat(room))), 'ok'],
    ['a value one byte too large', writes(put('k', 'x'.repeat(room + 1))), 'INVALID_ARGUMENT'],
    [
      'a value too large in bytes but not in characters',
      writes(put('k', 'ü'.repeat(room / 2 + 1))),
      'INVALID_ARGUMENT',
    ],
    ['an empty value', writes(put('k', '')), 'ok'],
    ['the longest key', writes(put('k'.repeat(MAX_KEY_BYTES), 'x')), 'ok'],
    [
      'a key one byte too long',
      writes(put('k'.repeat(MAX_KEY_BYTES + 1), 'x')),
      'INVALID_ARGUMENT',
    ],
    ['an empty key', writes(put('', 'x')), 'INVALID_ARGUMENT'],
    ['a key with a space', writes(put('a b', 'x')), 'INVALID_ARGUMENT'],
    ['a key that is not ASCII', writes(put('ä', 'x')), 'INVALID_ARGUMENT'],
    ['a value that is not Unicode', writes(put('k', '\ud800')), 'INVALID_ARGUMENT'],
    ['a key written twice', writes(put('k', '1'), remove('k')), 'INVALID_ARGUMENT'],
    ['a negative guard', guarded([{ key: 'k', modRevision: -1 }]), 'INVALID_ARGUMENT'],
  ]

  it.each(cases)(
    'a transaction is committed only if it is valid and within the limits: %s',
    async (_, transaction, outcome) => {
      const before = store().revision
      expect(await outcomeOf(store().commit(transaction))).toBe(outcome)
      expect(store().revision > before).toBe(outcome === 'ok')

      for (const operation of transaction.operations) {
        if (outcome !== 'ok' || operation.type !== 'put') continue

        expect((await store().get(operation.key))?.value === operation.value).toBe(true)
      }

      expect(await outcomeOf(store().commit(writes(put('after', 'x'))))).toBe('ok')
    },
  )
}

function describeBackups({ reopen, store }: Use, open: () => Promise<StoreFixture>): void {
  it("the store's revision can be advanced for a restore, but never decreased", async () => {
    const far = 2 ** 41
    const revisions = await Promise.all(
      [0, far, 5].map((minRevision) =>
        store().commit({ ...writes(put(`k${minRevision}`, '')), minRevision }),
      ),
    )

    expect(revisions.slice(1)).toEqual([far, far + 1])
    expect(await (await reopen()).commit(writes(put('next', '')))).toBe(far + 2)
  })

  it('contain every record, and can be restored into another store', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'keelson-backup-'))
    const path = join(directory, 'backup.jsonl')
    const other = await open()
    const contents = async (from: Store) =>
      (await readAll(from, '')).records.map(({ key, value }) => [key, value])

    try {
      for (const group of ['a', 'b', 'c']) {
        await store().commit(
          writes(...Array.from({ length: 100 }, (_, i) => put(`${group}/${i}`, `größe ${i}`))),
        )
      }

      const written = await writeBackup(store(), path, systemClock)
      expect(written).toMatchObject({ clusterRevision: store().revision, records: 300 })
      expect(await restoreBackup(path, other.store)).toEqual(written)
      expect(await contents(await other.reopen())).toEqual(await contents(store()))
    } finally {
      await other.dispose()
      await rm(directory, { recursive: true })
    }
  })
}

function describeProperties(open: () => Promise<StoreFixture>): void {
  it('the store behaves like a reference map in atomicity, ordering, guard conditions, durability and watches', async () => {
    const property = fc.asyncProperty(arbitraryTransactions, async (run) => {
      const fixture = await open()
      try {
        await checkAgainstModel(fixture, run)
      } finally {
        await fixture.dispose()
      }
    })

    // A slow engine also fails with its reason: looking for the smallest case may take for ever.
    await fc.assert(property, { numRuns: 25, plugins: [fc.interruptAfterTimeLimit(90_000)] })
  })
}
