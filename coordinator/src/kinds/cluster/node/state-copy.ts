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

/** Nothing that is placed depends on these, and there may be many. */
const LEFT_OUT: ReadonlySet<RecordKind> = new Set<RecordKind>([
  'authority',
  'event',
  'hardwareHistory',
  'idempotencyKey',
  'joinToken',
  'rebalance',
  'securityAudit',
])

/** Records copied between two turns of others: some milliseconds. */
const AT_ONCE = 2_000

/** Copies the state as it is at the first step. The copy shares all records. */
export function* copyState(state: StateView): Generator<undefined, ClusterState> {
  const { revision } = state
  const tables = RECORD_KINDS.filter((kind) => !LEFT_OUT.has(kind)).map(
    (kind) => [kind, [...state.table(kind).entries()]] as const,
  )

  const copy = createClusterState()
  for (const [kind, entries] of tables) {
    for (let start = 0; start < entries.length; start += AT_ONCE) {
      const some = entries.slice(start, start + AT_ONCE)
      copy.apply(
        some.map(([id, value]) => ({ kind, id, value }) as Write),
        revision,
      )
      yield
    }
  }

  return copy
}
