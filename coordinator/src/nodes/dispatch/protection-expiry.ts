/** Decides when data no longer needs protection from a restored cluster state. */
import { nodesWithProtectedData, type OperationRecord, type StateView } from '../../state/index.ts'
import { heldDeletions } from './desired-state.ts'

/** The data of one node whose protection can end. */
export interface ExpiredProtection {
  readonly node: string
  readonly ids: readonly string[]
}

/** Once the restored operations have ended, only the deletions that are held already stay held. */
export function expiredProtections(state: StateView): readonly ExpiredProtection[] {
  const nodes = nodesWithProtectedData(state.nodes)
  if (nodes.length === 0) return []

  // Such an operation can still delete anything, also through the operations that it starts.
  if (state.runningOperations().some(({ isRestored }: OperationRecord) => isRestored)) return []

  const held = new Set(heldDeletions(state).map(({ id, node }) => `${node} ${id}`))
  return nodes.flatMap(({ meta: { name: node }, protectedData = [] }) => {
    const ids = protectedData.filter((id) => !held.has(`${node} ${id}`))
    return ids.length > 0 ? { node, ids } : []
  })
}
