/** Sends each node the addresses of the revoked nodes, and records why it cannot drop them. */
import type { StateView } from '../../../state/index.ts'
import { derivedUid } from '../../common/compose.ts'
import type { DirectOnNodes } from '../../common/on-nodes.ts'

/** The item is omitted when the list is empty, so no node has a removal to confirm. */
export const onNodes: DirectOnNodes<'revokedPeers'> = {
  item: 'revokedPeers',
  isEssential: true,
  assignedTo(state, node) {
    if (!state.hostKeys.get(node)?.revokedPeers) return []
    return [{ kind: 'revokedPeers', name: node, node, uid: uidOf(state, node), isLeaving: false }]
  },
  desired(state, node) {
    const { addresses } = state.hostKeys.get(node)!.revokedPeers!
    return { uid: uidOf(state, node), spec: { addresses } }
  },
  observed(draft, { node }, { message, phase }) {
    const key = draft.get('machine', node)!
    const failure = phase === 'Failed' ? message : ''
    if (!key.revokedPeers || key.revokedPeers.failure === failure) return

    draft.put('machine', node, { ...key, revokedPeers: { ...key.revokedPeers, failure } })
  },
  // The list is deleted with the node.
  forgetNode: () => undefined,
}

function uidOf(state: StateView, node: string): string {
  return derivedUid(state.nodes.get(node)!.meta.uid, 'revoked-peers')
}
