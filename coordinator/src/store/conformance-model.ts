/** Model-based tests that compare a store engine with a plain map. Part of `conformance.ts`. */
import { deepStrictEqual, ok } from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import * as fc from 'fast-check'
import { type Change, type Guard, type Operation, readAll, type Store } from './store.ts'

/** One transaction of a run. */
export interface ModelTransaction {
  /** Whether each guard holds: it names the record as it stands after all earlier steps, or not. */
  readonly guards: readonly { readonly key: string; readonly holds: boolean }[]
  readonly operations: readonly Operation[]
  /** Whether the next step is only called once this one has settled. */
  readonly wait: boolean
  /** Whether the store is reopened before the next step. */
  readonly reopen: boolean
}

const keys = fc.constantFrom('a', 'b', 'b/1', 'b/2', 'c', 'c~', 'd')
const operation: fc.Arbitrary<Operation> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({ type: fc.constant('put' as const), key: keys, value: fc.string() }),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('delete' as const), key: keys }) },
)

/** A run of transactions on few keys, so that they meet. */
export const arbitraryTransactions: fc.Arbitrary<readonly ModelTransaction[]> = fc.array(
  fc.record({
    guards: fc.array(fc.record({ key: keys, holds: fc.boolean() }), { maxLength: 2 }),
    operations: fc.uniqueArray(operation, { selector: ({ key }) => key, maxLength: 4 }),
    wait: fc.boolean(),
    reopen: fc.nat(15).map((roll) => roll === 0),
  }),
  { minLength: 1, maxLength: 40 },
)

/** The model's account of one change: which step made it is known, its revision only later. */
interface Effect {
  readonly step: number
  /** The same for steps that may have become durable together. */
  readonly round: number
  readonly key: string
  readonly value: string | undefined
}

/** What a store is, without any engine: a map from key to value and the step that wrote it. */
function createModel() {
  const records = new Map<string, { readonly value: string; readonly step: number }>()
  return {
    records,
    apply(step: number, round: number, { guards, operations }: ModelTransaction): Effect[] {
      if (!guards.every(({ holds }) => holds)) return []

      const effects: Effect[] = []
      for (const operation of operations) {
        const { key } = operation
        const value = operation.type === 'put' ? operation.value : undefined
        if (value !== undefined) records.set(key, { value, step })
        else if (!records.delete(key)) continue

        effects.push({ step, round, key, value })
      }

      return effects
    },
  }
}

/** A record that ends a watch, unknown to the model. */
const END = '~end'

/**
 * Whether a change's result was never readable: it was overwritten, or created and then deleted.
 */
function mayBeAbsent(effects: readonly Effect[], index: number): boolean {
  const { key, round, value } = effects[index]!
  const others = value === undefined ? effects.toSpliced(index, 1) : effects.slice(index + 1)
  return others.some((other) => other.key === key && other.round === round)
}

export interface ModelFixture {
  readonly store: Store
  /** Closes the store and reopens it from its durable data. */
  reopen(): Promise<Store>
  /** The changes that a standby would receive. Only a shared store has standbys. */
  watch?(fromRevision: number, signal: AbortSignal): AsyncIterable<readonly Change[]>
}

/** Runs the steps on a new store and on the model. Raises AssertionError where they differ. */
export async function checkAgainstModel(
  fixture: ModelFixture,
  run: readonly ModelTransaction[],
): Promise<void> {
  let { store } = fixture
  const model = createModel()

  // A revision, or the code the step was refused with.
  const results: Promise<number | string>[] = []
  let effects: Effect[] = []
  let acknowledged = store.revision
  let round = 0
  let watchFrom = store.revision + 1
  const revisionOf = async (step: number) => (await results[step]) as number

  async function guardsOf({ guards }: ModelTransaction): Promise<Guard[]> {
    const found: Guard[] = []
    for (const { key, holds } of guards) {
      const record = model.records.get(key)
      const actual = record ? await revisionOf(record.step) : 0
      found.push({ key, modRevision: holds ? actual : actual === 0 ? 1 : 0 })
    }

    return found
  }

  async function checkWatch(): Promise<void> {
    if (!fixture.watch) return

    const expected: Change[] = []
    for (const { step, key, value } of effects) {
      expected.push({ revision: await revisionOf(step), key, value })
    }

    const { signal } = new AbortController()
    await store.commit({ guards: [], operations: [{ type: 'put', key: END, value: '' }] })

    const seen: Change[] = []
    for await (const batch of fixture.watch(watchFrom, signal)) {
      seen.push(...batch)
      if (seen.at(-1)?.key === END) break
    }

    seen.pop()

    const shown = expected.filter((change, index) => {
      const isSeen = seen.some((other) => isDeepStrictEqual(other, change))
      return isSeen || !mayBeAbsent(effects, index)
    })

    deepStrictEqual(seen, shown, 'SAFETY: a watch shows every change once and in order')
  }

  async function checkRecords(): Promise<void> {
    const expected = []
    for (const [key, { value, step }] of [...model.records].sort(([a], [b]) => (a < b ? -1 : 1))) {
      expected.push({ key, value, modRevision: await revisionOf(step) })
    }

    await Promise.all(results)

    const { records } = await readAll(store, '')
    const known = records.filter(({ key }) => key !== END)
    deepStrictEqual(known, expected, 'SAFETY: transactions are atomic and durable')
  }

  for (const [index, step] of run.entries()) {
    const transaction = { guards: await guardsOf(step), operations: step.operations }
    results.push(store.commit(transaction).catch((error) => error.code))

    const made = model.apply(index, round, step)
    effects.push(...made)
    if (!step.wait && !step.reopen) continue

    await Promise.all(results)
    round++

    if (made.length > 0) {
      ok((await revisionOf(index)) > acknowledged, 'SAFETY: a later change has a later revision')
    }

    acknowledged = store.revision
    if (!step.reopen) continue

    await checkWatch()
    store = await fixture.reopen()
    effects = []
    watchFrom = store.revision + 1
    await checkRecords()
  }

  const settled = await Promise.all(results)
  deepStrictEqual(
    settled.map((result) => result === 'ABORTED'),
    run.map(({ guards }) => guards.some(({ holds }) => !holds)),
    'SAFETY: exactly the transactions with a guard that does not hold are refused',
  )

  const revisions = settled.filter((result) => typeof result === 'number')
  deepStrictEqual(
    revisions,
    revisions.toSorted((a, b) => a - b),
    'SAFETY: revisions rise in the order of the calls',
  )
  await checkRecords()
  await checkWatch()
}
