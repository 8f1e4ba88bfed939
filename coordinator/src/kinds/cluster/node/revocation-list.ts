/**
 * Lists the certificates that the cluster refuses. Nodes keep that list with their orders, and show
 * it to a coordinator whose state is older, so that a restore lets nobody back in.
 */
import {
  createEntrySelection,
  type Draft,
  type HostKey,
  type StateView,
} from '../../../state/index.ts'

/** The certificates of a node below a generation are invalid. */
export interface Revocation {
  readonly uid: string
  /** The time of the revocation. */
  readonly generation: number
  /** It has been given a certificate of that generation since. */
  readonly isReadmitted?: true
}

/** The list is part of every desired state. */
const LISTED = 100
/** How many nodes get a changed list at once. The others get it with their next order. */
const TOLD_AT_ONCE = 5

const everRevoked = createEntrySelection((key: HostKey) => key.certificateGeneration !== undefined)

/** The newest revocations and deletions of nodes. */
export function listRevocations(state: StateView): readonly Revocation[] {
  const revoked = everRevoked(state.hostKeys).flatMap(([name, key]): Revocation | [] => {
    const uid = state.nodes.get(name)?.meta.uid
    const readmitted = key.revokedAt === undefined && { isReadmitted: true as const }
    return uid ? { uid, generation: key.certificateGeneration!, ...readmitted } : []
  })

  const { deletedNodes = [] } = state.cluster.get('info') ?? {}
  const deleted = deletedNodes.map(({ deletedAt, uid }) => ({ uid, generation: deletedAt }))
  return [...revoked, ...deleted].sort((a, b) => b.generation - a.generation).slice(0, LISTED)
}

/** Sends the list to some other nodes, after `node` has been added to it. */
export function announceRevocation(draft: Draft, node: string): void {
  const { nodes } = draft.state
  const others = nodes
    .sortedIds()
    .filter((name) => name !== node && nodes.get(name)!.status.phase === 'Online')

  for (const name of others.slice(0, TOLD_AT_ONCE)) draft.touchNode(name)
}

/** Keeps a node on the list whose record is being removed. */
export function listAsDeleted(draft: Draft, node: string): void {
  const info = draft.get('cluster', 'info')
  if (!info) return

  const entry = {
    uid: draft.state.nodes.get(node)!.meta.uid,
    deletedAt: Math.ceil(draft.stamp.now),
  }

  const deletedNodes = [...(info.deletedNodes ?? []), entry].slice(-LISTED)
  draft.put('cluster', 'info', { ...info, deletedNodes })
  announceRevocation(draft, node)
}
