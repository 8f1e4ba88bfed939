/** Loads the in-memory state from the store, and keeps a standby's copy up to date. */
import {
  type ClusterState,
  createClusterState,
  parseRecordKey,
  RECORD_SCHEMAS,
  type RecordSchemas,
  recordKey,
  type Write,
} from '../../state/index.ts'
import type { Change, Page, RecordCopier, Store } from '../index.ts'
import { shareEmptyCollections } from './empty-collections.ts'

/** Records read between two turns of others: some milliseconds. */
const RECORDS_AT_ONCE = 1_000

/** Raises FAILED_PRECONDITION, reason `newer-records`, if this version cannot read a store. */
export async function checkSchemaVersions(
  get: Store['get'],
  forms = RECORD_SCHEMAS,
): Promise<void> {
  const info = await get(recordKey('cluster', 'info'))
  if (info) forms.decode('cluster', 'info', info.value)
}

/**
 * Loads the whole state from a store. Names the first record that cannot be read: it is damaged
 * (DATA_LOSS), or newer than this version (FAILED_PRECONDITION).
 */
export function loadState(store: Store, forms = RECORD_SCHEMAS): Promise<ClusterState> {
  return stateCopier(forms).load(store.range(''))
}

/** Copies a store as a state. Raises as `loadState` does. */
export function stateCopier(forms = RECORD_SCHEMAS): RecordCopier<ClusterState> {
  return {
    async load(pages) {
      const state = createClusterState()
      for await (const page of pages) await runYielding(takePage(state, page, forms))
      return state
    },
    follow: (state, changes, revision) => takeChanges(state, changes, revision, forms),
  }
}

/** Yields to the event loop between steps, because a large state takes seconds. */
export async function runYielding(steps: Iterable<unknown>): Promise<void> {
  for (const _ of steps) await new Promise<void>((resolve) => setImmediate(resolve))
}

function* takePage(state: ClusterState, { records, revision }: Page, forms: RecordSchemas) {
  for (const [index, { key, modRevision, value }] of records.entries()) {
    if (index % RECORDS_AT_ONCE === RECORDS_AT_ONCE - 1) yield

    state.apply([writeOf(key, value, forms)], modRevision)
  }

  state.apply([], revision)
}

function takeChanges(
  state: ClusterState,
  changes: readonly Change[],
  revision: number,
  forms: RecordSchemas,
): void {
  // All are read first: what cannot be leaves no half of a transaction.
  const writes = changes.map(({ key, value }) => writeOf(key, value, forms))
  // Of transactions that travelled together only the last word on a record is heard, so a name may
  // be another thing's by now.
  const gone = writes.filter(
    ({ id, kind, value }) => uidOf(state.table(kind).get(id)) !== uidOf(value),
  )

  state.apply(
    gone.map(({ id, kind }) => ({ id, kind, value: undefined }) as Write),
    state.revision,
  )
  for (const [index, write] of writes.entries()) state.apply([write], changes[index]!.revision)
  state.apply([], revision)
}

function writeOf(key: string, text: string | undefined, forms: RecordSchemas): Write {
  const { kind, id } = parseRecordKey(key)
  const value = text === undefined ? undefined : shareEmptyCollections(forms.decode(kind, id, text))
  return { kind, id, value } as Write
}

function uidOf(record: object | undefined): string | undefined {
  return (record as { readonly meta?: { readonly uid?: string } } | undefined)?.meta?.uid
}
