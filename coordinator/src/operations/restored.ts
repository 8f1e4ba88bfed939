/** What an operation waits for if it comes from a restored cluster state. */
import {
  nodesWithProtectedData,
  type OperationRecord,
  type StateView,
  unreportedNodes,
} from '../state/index.ts'
import type { Wait } from './type.ts'

/** Until all nodes have reported, its steps and timeouts would act on facts from the backup. */
export function waitForReports(state: StateView, operation: OperationRecord): Wait | undefined {
  const node = operation.isRestored && unreportedNodes(state.nodes)[0]?.meta.name
  if (!node) return undefined

  return {
    reason: `node ${node} to report after the restore`,
    node,
    remedy: `bring ${node} back, or if it is powered off: keelson node confirm-off ${node}`,
  }
}

/** Adds a remedy to a wait that may be for a held deletion. */
export function withHeldDeletionHint(state: StateView, wait: Wait | undefined): Wait | undefined {
  if (!wait || wait.remedy || nodesWithProtectedData(state.nodes).length === 0) return wait

  const remedy =
    'check for deletions that are held since the restore: keelson cluster deletions list'

  return { ...wait, remedy }
}
