/**
 * Copies the in-memory cluster state in small batches, for planning. Unlike `createTrialState`, the
 * copy stays valid when the original changes.
 */
import {
  type ClusterState,
  createClusterState,
  RECORD_KINDS,
  type RecordKind,
  type StateView,
  type Write,
} from '../../../state/index.ts'

/** Placement does not depend on these records, and there may be many of them. */
const OMITTED_KINDS: ReadonlySet<RecordKind> = new Set<RecordKind>([
  'authority',
  'event',
  'hardwareHistory',
  'idempotencyKey',
  'joinToken',
  'rebalance',
  'securityAudit',
])

/** Records copied between two yields, which takes a few milliseconds. */
const BATCH_SIZE = 2_000

/**
 * Returns a copy of the state for planning, and yields after each batch so that the caller can let
 * other work run. The record objects are shared with the original, not cloned.
 */
export function* copyState(state: StateView): Generator<undefined, ClusterState> {
  const { revision } = state

  // List all records before the first yield, so that later changes do not affect the copy.
  const tables = RECORD_KINDS.filter((kind) => !OMITTED_KINDS.has(kind)).map(
    (kind) => [kind, [...state.table(kind).entries()]] as const,
  )

  const copy = createClusterState()
  for (const [kind, entries] of tables) {
    for (let start = 0; start < entries.length; start += BATCH_SIZE) {
      const batch = entries.slice(start, start + BATCH_SIZE)
      const writes = batch.map(([id, value]) => ({ kind, id, value }) as Write)
      copy.apply(writes, revision)
      yield
    }
  }

  return copy
}
