/**
 * Ensures that a volume is attached elsewhere only after every possible writer has detached or is
 * fenced.
 */
import type { Replica, Volume } from '@keelson/shared/model'
import { membershipOf, type StateView } from '../../../state/index.ts'
import type { CommandOf } from '../../common/command.ts'
import { isOnline } from '../../common/lookup.ts'
import { refuseVolumeInUse } from '../../common/refuse.ts'
import { isOutvoted } from '../replica/possible-writers.ts'
import { applySafetyRule, findWriter } from '../replica/safety-rule.ts'
import { connectedPeerOf, isConfirmedOff, isUsedOn } from '../replica/unreachable-node.ts'

/**
 * Requires that no other node uses or might use the volume. Returns the unreachable nodes that used
 * it and may have unreplicated writes; a user has confirmed that they are off.
 */
export function requireUnused(
  state: StateView,
  volume: Volume,
  { force, node }: Pick<CommandOf<'AttachVolume'>, 'force' | 'node'>,
): readonly string[] {
  const { attachments = [], discardingNode, replicas } = volume.status
  const attached = attachments.map((one) => one.node)

  // The last report of a retired replica stays in the record until its node returns.
  const isRetired = (one: Replica): boolean =>
    one.phase === 'Deleting' && !isOnline(state, one.node) && !findWriter(volume, one.node)

  const using = replicas.filter((one) => isUsedOn(volume, one.node) && !isRetired(one))
  const users = new Set([...attached, ...using.map((one) => one.node)])
  users.delete(node)

  const silenced: string[] = []
  for (const user of users) {
    if (state.nodes.get(user)?.status.phase === 'Online') {
      refuseUsed(volume, user, attached.includes(user))
    }

    if (user === discardingNode || (!force && areWritesReplicated(state, volume, user))) continue

    if (!force && !isConfirmedOff(state, volume, user)) {
      refuseUnreachableWriter(state, volume, user, 'was last used')
    }

    silenced.push(user)
  }

  return silenced
}

function refuseUsed(volume: Volume, user: string, isAttached: boolean): never {
  if (isAttached) {
    refuseVolumeInUse(
      volume,
      `is attached on ${user}`,
      `keelson volume detach ${volume.meta.name} --node ${user}`,
    )
  }

  const why = volume.status.replicas.find((one) => one.node === user)?.message
  return refuseVolumeInUse(
    volume,
    `is still primary on ${user}, being detached${why ? `: ${why}` : ''}`,
  )
}

/** Whether an unreachable node has certainly stopped writing. */
export function isWriterFenced(state: StateView, volume: Volume, node: string): boolean {
  return isConfirmedOff(state, volume, node) || areWritesReplicated(state, volume, node)
}

/** Whether a lost node is outvoted: it cannot write, and a current replica has all its writes. */
export function areWritesReplicated(state: StateView, given: Volume, node: string): boolean {
  const volume = applySafetyRule(state, given)

  // A VM can be assigned to a node before its volumes are attached there.
  const memberships = [membershipOf(state, volume)]
  const writer = findWriter(volume, node) ?? { node, stage: 'Released', memberships }
  return isOutvoted(state, volume, writer)
}

/** FAILED_PRECONDITION, reason `in-use`: the node's state is unknown. */
export function refuseUnreachableWriter(
  state: StateView,
  volume: Volume,
  node: string,
  problem: string,
): never {
  const { offlineSince } = state.nodes.get(node)?.status ?? {}
  const since = offlineSince ? ` since ${new Date(offlineSince).toISOString()}` : ''
  const witness = connectedPeerOf(state, volume, node)
  if (witness !== undefined) {
    refuseVolumeInUse(
      volume,
      `${problem} on ${node}, whose agent is unreachable${since}; but ${witness} still sees the node`,
      `start its agent again, or switch ${node} off`,
    )
  }

  return refuseVolumeInUse(
    volume,
    `${problem} on ${node}, which is offline${since} and may still write`,
    `if ${node} is powered off: keelson node confirm-off ${node}`,
  )
}
