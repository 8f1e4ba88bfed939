/**
 * Sends each node its WireGuard address and peers, and records its report. The desired state entry
 * has the node's UID.
 */
import { sameData } from '@keelson/shared/model'
import { tunnelAddressOf } from '../../../state/index.ts'
import type { DirectOnNodes } from '../../common/on-nodes.ts'
import { membersOf, meshOf, phaseOf, type TunnelRecord, tunnelOf } from './mesh.ts'

/** The rollout touches the nodes, because all of them do not fit in one transaction. */
export const onNodes: DirectOnNodes<'wireguard'> = {
  item: 'wireguard',
  isEssential: true,
  assignedTo(state, node) {
    const phase = phaseOf(state)
    const uid = state.nodes.get(node)?.meta.uid
    if (phase === 'Disabled' || uid === undefined) return []
    if (phase === 'Removing' && !state.table('wireguard').has(uid)) return []
    return [{ kind: 'wireguard', name: node, node, uid, isLeaving: phase === 'Removing' }]
  },
  desired(state, name) {
    const node = state.nodes.get(name)!
    const { uid } = node.meta
    const phase = phaseOf(state)
    const { mesh, peers } = meshOf(membersOf(state), phase)
    return {
      uid,
      spec: {
        address: tunnelAddressOf(node),
        encrypts: tunnelOf(state, uid).encrypts,
        ...(phase === 'Enabled' && { dropsPlainText: true }),
        peers: peers.filter((peer) => peer.node !== name),
        mesh,
      },
    }
  },
  observed(draft, { node, uid }, { message, phase, status }) {
    const before = tunnelOf(draft.state, uid)
    const failure = phase === 'Failed' ? message : ''

    // A failed node may report no key, but its tunnel may still work.
    const next: TunnelRecord = { ...before, failure, reported: { ...before.reported, ...status } }
    if (sameData(before, next)) return

    draft.put('wireguard', uid, next)

    if (failure !== '' && before.failure === '') {
      draft.event('Warning', 'WireguardFailed', `node/${node}`, failure)
    }

    if (next.reported.publicKey !== before.reported.publicKey) {
      draft.event('Normal', 'WireguardKeySet', `node/${node}`, `public key ${status.publicKey}`)
    }
  },
  removed: (draft, { uid }) => draft.remove('wireguard', uid),
  // The rollout removes the records of deleted nodes.
  forgetNode: () => undefined,
}
