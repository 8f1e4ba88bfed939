/**
 * Reads the WireGuard mesh from the cluster state: its nodes, their public keys and the rollout
 * phase.
 */
import type { Node, TransitEncryptionPhase } from '@keelson/shared/model'
import type { ItemSpec, ItemStatus } from '@keelson/shared/node-items'
import { type Draft, type StateView, tunnelAddressOf } from '../../../state/index.ts'
import { checksumOf } from '../../common/on-nodes.ts'

declare module '../../../state/records.ts' {
  interface RecordTypes {
    /** By the node's UID, so that a new node of the same name does not inherit the key. */
    readonly wireguard: TunnelRecord
  }
}

/** A node's end of the mesh. */
export interface TunnelRecord {
  /** Whether the node is to encrypt what it sends. */
  readonly encrypts: boolean
  /** The version of the mesh that it was last sent. */
  readonly sentMesh: string
  readonly reported: ItemStatus<'wireguard'>
  /** Why the node cannot set up the tunnel; empty if it can. */
  readonly failure: string
  /** Public keys that the node had when it was revoked. */
  readonly revokedKeys?: readonly string[]
}

/** A node with its record. */
export interface Member {
  readonly node: Node
  readonly tunnel: TunnelRecord
  /** The node is revoked, or still has a key from before its readmission. */
  readonly isKeyRevoked: boolean
}

/** The cluster's phase. */
export function phaseOf(state: StateView): TransitEncryptionPhase {
  return state.cluster.get('info')?.transitEncryption ?? 'Disabled'
}

/** A node that joins an encrypted cluster encrypts from its first desired state on. */
export function tunnelOf(state: StateView, uid: string): TunnelRecord {
  const stored = state.table('wireguard').get(uid)
  return (
    stored ?? { encrypts: phaseOf(state) === 'Enabled', sentMesh: '', reported: {}, failure: '' }
  )
}

/** The nodes that have ever connected, by name. */
export function membersOf(state: StateView): readonly Member[] {
  return state.nodes
    .sortedIds()
    .map((name) => state.nodes.get(name)!)
    .filter(({ meta, status }) => status.agentVersion !== '' && !meta.deletionRequestedAt)
    .map((node) => memberOf(state, node))
}

function memberOf(state: StateView, node: Node): Member {
  const tunnel = tunnelOf(state, node.meta.uid)
  const isRevoked = state.hostKeys.get(node.meta.name)?.revokedAt !== undefined
  const isListed = tunnel.revokedKeys?.includes(tunnel.reported.publicKey ?? '') ?? false
  return { node, tunnel, isKeyRevoked: isRevoked || isListed }
}

/** Bars the node's current key from the mesh. The rollout then updates its peers. */
export function revokeTunnelKey(draft: Draft, node: string): void {
  const uid = draft.state.nodes.get(node)?.meta.uid ?? ''
  const tunnel = tunnelOf(draft.state, uid)
  const { reported, revokedKeys = [] } = tunnel
  if (!reported.publicKey || revokedKeys.includes(reported.publicKey)) return

  draft.put('wireguard', uid, { ...tunnel, revokedKeys: [...revokedKeys, reported.publicKey] })
}

/**
 * The members that have reported a valid key, and a checksum of them and the phase. A node that
 * confirms the checksum therefore drops plain text only if the phase is Enabled.
 */
export function meshOf(
  members: readonly Member[],
  phase: TransitEncryptionPhase,
): Pick<ItemSpec<'wireguard'>, 'mesh' | 'peers'> {
  const peers = members.flatMap(({ isKeyRevoked, node, tunnel }) => {
    if (isKeyRevoked) return []

    const { publicKey } = tunnel.reported
    return publicKey ? { node: node.meta.name, address: tunnelAddressOf(node), publicKey } : []
  })

  const mesh = checksumOf([
    { kind: 'wireguard', uid: '', intent: 'Present', spec: { peers, phase } },
  ])

  return { peers, mesh }
}
