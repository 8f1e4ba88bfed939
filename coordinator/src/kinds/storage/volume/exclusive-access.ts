/**
 * Ensures that a volume is attached elsewhere only after every possible writer has detached or is
 * fenced.
 */
import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import type { CommandOf } from '../../common/command.ts'
import { isOnline } from '../../common/lookup.ts'
import { refuseVolumeInUse } from '../../common/refuse.ts'
import { connectedPeerOf, isConfirmedOff, lacksMajority } from '../replica/unreachable-node.ts'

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
  // The removal guard retires the replica of an offline node only once it cannot write.
  const isRetired = (one: Replica): boolean =>
    isDiskful(one) && one.phase === 'Deleting' && !isOnline(state, one.node)
  const primary = replicas.filter((one) => one.replication?.role === 'Primary' && !isRetired(one))
  const users = new Set([...attached, ...primary.map((one) => one.node)])
  users.delete(node)
  const silenced: string[] = []
  for (const user of users) {
    if (state.nodes.get(user)?.status.phase === 'Online')
      refuseUsed(volume, user, attached.includes(user))
    if (user === discardingNode || (!force && areWritesReplicated(state, volume, user))) continue
    if (!force && !isConfirmedOff(state, volume, user))
      refuseUnreachableWriter(state, volume, user, 'was last used')
    silenced.push(user)
  }
  return silenced
}

function refuseUsed(volume: Volume, user: string, isAttached: boolean): never {
  if (isAttached)
    refuseVolumeInUse(
      volume,
      `is attached on ${user}`,
      `keelson volume detach ${volume.meta.name} --node ${user}`,
    )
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

/**
 * Whether a lost node cannot write, and others have all that it has: it lacks a majority, and no
 * write counted before it was there.
 */
export function areWritesReplicated(state: StateView, volume: Volume, node: string): boolean {
  const policy = state.classes.get(volume.spec.storageClass)?.spec.replication
  return policy?.protocol !== 'A' && lacksMajority(state, volume, node)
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
  if (witness !== undefined)
    refuseVolumeInUse(
      volume,
      `${problem} on ${node}, whose agent is unreachable${since}; but ${witness} still sees the node`,
      `start its agent again, or switch ${node} off`,
    )
  return refuseVolumeInUse(
    volume,
    `${problem} on ${node}, which is offline${since} and may still write`,
    `if ${node} is powered off: keelson node confirm-off ${node}`,
  )
}
