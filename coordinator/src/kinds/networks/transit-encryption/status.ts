/** Computes the status of WireGuard encryption for the API, health findings and metrics. */
import type { TransitEncryption } from '@keelson/shared/model'
import { WIREGUARD_PORT } from '@keelson/shared/node-items'
import { type StateView, tunnelAddressOf } from '../../../state/index.ts'
import { type Member, membersOf, meshOf, phaseOf } from './mesh.ts'
import { isTunnelReady, mayDropPlainText } from './rollout.ts'

/** Lists no nodes while encryption is disabled. */
export function transitEncryptionStatus(state: StateView): TransitEncryption {
  const phase = phaseOf(state)
  const members = phase === 'Disabled' ? [] : membersOf(state)
  return {
    phase,
    nodes: members.map((member) => ({
      node: member.node.meta.name,
      address: tunnelAddressOf(member.node),
      publicKey: member.tunnel.reported.publicKey ?? '',
      encrypted: member.tunnel.reported.encrypts ?? false,
      problem: problemOf(state, member),
    })),
  }
}

/** The nodes that a rollout is waiting for, each with the reason and any next step. */
export function rolloutWaits(
  state: StateView,
): readonly { readonly node: string; readonly message: string }[] {
  const phase = phaseOf(state)
  if (phase === 'Enabled' || phase === 'Disabled') return []

  const members = membersOf(state)
  const { mesh } = meshOf(members, phase)

  function isAwaited(member: Member): boolean {
    if (phase === 'Enabling') return !isTunnelReady(member, mesh)
    if (phase === 'Removing') return state.table('wireguard').has(member.node.meta.uid)
    if (mayDropPlainText(member, mesh)) return true
    return !member.tunnel.encrypts && member.tunnel.reported.encrypts === true
  }

  return members.filter(isAwaited).map((member) => {
    const node = member.node.meta.name
    const message =
      member.node.status.phase === 'Online'
        ? problemOf(state, member) || `${node} has not confirmed its WireGuard configuration`
        : `${node} is offline; bring it back, or if it is gone for good: keelson node delete ${node} --lost`

    return { node, message }
  })
}

function problemOf(state: StateView, { isKeyRevoked, node, tunnel }: Member): string {
  if (isKeyRevoked) {
    return node.status.phase === 'Online'
      ? "its key is revoked; delete wireguard/private.pem in the agent's data directory"
      : 'its key is revoked'
  }

  if (node.status.phase !== 'Online') return 'the node is offline'
  if (tunnel.failure !== '') return tunnel.failure

  const { unreached = [] } = tunnel.reported
  const online = unreached.filter((name) => state.nodes.get(name)?.status.phase === 'Online')
  if (online.length === 0) return ''
  return `waiting for a handshake on UDP port ${WIREGUARD_PORT} with ${online.join(', ')}`
}
