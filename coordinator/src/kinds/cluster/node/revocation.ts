/** Revoking a node's certificates, and readmitting the node. */
import type { JoinToken } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'
import { revokeTunnelKey } from '../../networks/transit-encryption/mesh.ts'
import { announceRevocation, type Revocation } from './revocation-list.ts'

/** Whether the node was revoked and has not been readmitted. */
export function isRevoked(state: StateView, node: string): boolean {
  return state.hostKeys.get(node)?.revokedAt !== undefined
}

/** The names of the nodes that are revoked and have not been readmitted. */
export function revokedNodes(state: StateView): readonly string[] {
  return state.hostKeys.sortedIds().filter((node) => isRevoked(state, node))
}

/** Revokes all of the node's certificates, its WireGuard key and the join tokens for it. */
export function decideRevokeNodeCertificate(
  state: StateView,
  { node, stamp }: CommandOf<'RevokeNodeCertificate'>,
): Decision {
  const key = requireFound(state.hostKeys.get(node), 'node', node)
  const draft = createDraft(state, stamp)

  // A new generation invalidates all earlier certificates. It is based on the clock, because a
  // restore from a backup would rewind a plain counter, which would then reuse a generation.
  const certificateGeneration = Math.max(Math.ceil(stamp.now), (key.certificateGeneration ?? 0) + 1)

  revoke(draft, node, certificateGeneration)
  announceRevocation(draft, node)
  return draft.decision({ name: node })
}

/** Repeats a revocation that the state lacks, because it was restored from before it. */
export function decideRepeatRevocation(
  state: StateView,
  { revocation, stamp }: CommandOf<'RepeatRevocation'>,
): Decision {
  const draft = createDraft(state, stamp)
  const node = findUnaware(state, revocation)
  if (node === undefined) return draft.decision({ name: revocation.uid })

  const certificateGeneration = revocation.generation
  if (revocation.isReadmitted) {
    const { revokedAt: _, ...key } = state.hostKeys.get(node)!
    draft.put('machine', node, { ...key, certificateGeneration })
    revokeTunnelKey(draft, node)
  } else {
    revoke(draft, node, certificateGeneration)
  }

  return draft.decision({ name: node })
}

/** The node whose record lacks the revocation. */
function findUnaware(state: StateView, { generation, uid }: Revocation): string | undefined {
  const name = [...state.nodes.values()].find(({ meta }) => meta.uid === uid)?.meta.name
  const key = state.hostKeys.get(name ?? '')
  return key && (key.certificateGeneration ?? 0) < generation ? name : undefined
}

function revoke(draft: Draft, node: string, certificateGeneration: number): void {
  const { stamp, state } = draft
  const key = state.hostKeys.get(node)!

  // "machine" is the record kind of `state.hostKeys`.
  draft.put('machine', node, { ...key, certificateGeneration, revokedAt: stamp.now })
  revokeTunnelKey(draft, node)

  // Its word no longer counts, so it cannot keep the cluster on hold.
  const { ahead, ...distrusted } = draft.get('node', node)!
  if (ahead) draft.put('node', node, distrusted)

  for (const token of state.joinTokens.values()) {
    if (token.node === node && token.expiresAt > stamp.now) draft.remove('joinToken', token.id)
  }

  draft.event('Warning', 'NodeCertificateRevoked', `node/${node}`, 'its agent is refused')
}

/** Readmits a revoked node. It may present a new node key, in case the old one has leaked. */
export function readmitNode(
  state: StateView,
  { machineKeySha256, node, stamp }: CommandOf<'EnrollNode'>,
  token: JoinToken,
): Decision {
  const { revokedAt: _, ...key } = requireFound(state.hostKeys.get(node), 'node', node)
  const draft = createDraft(state, stamp)

  // Revoke the old WireGuard key again, because an earlier release may have revoked the node
  // without recording that key as revoked.
  revokeTunnelKey(draft, node)

  // A reinstalled agent does not remember its pools, and would wipe their disks again, whose names
  // may now refer to other disks. Mark those pools as already wiped to prevent that.
  const wipedPoolUids = [...state.nodeIndex.poolsOn(node)]
    .sort()
    .map((id) => state.pools.get(id)!)
    .filter(({ spec }) => spec.wipe)
    .map(({ meta }) => meta.uid)

  const hasWiped = wipedPoolUids.length > 0
  draft.put('machine', node, {
    ...key,
    machineKeySha256,
    joinTokenId: token.id,
    ...(hasWiped && { wipedPoolUids }),
  })

  if (hasWiped) draft.touchNode(node)
  if (token.usesLeft) draft.put('joinToken', token.id, { ...token, usesLeft: token.usesLeft - 1 })

  draft.event('Normal', 'NodeReadmitted', `node/${node}`, `joined with token ${token.id}`)
  return draft.decision({ name: node })
}
