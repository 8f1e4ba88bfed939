/**
 * Manual fencing: records that an offline node is powered off. Without that it could be partitioned
 * and still writing, so its volumes cannot be used elsewhere. The confirmation ends when the agent
 * or DRBD reconnects.
 */

import { isLinked, type Node, type ObservedReplica } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision, ReleasedWorkloads } from '../../common/command.ts'
import { currentOffConfirmation, findNode } from '../../common/lookup.ts'
import { refuseInvalid, refuseOccupied } from '../../common/refuse.ts'
import { isUsedOn } from '../../storage/replica/unreachable-node.ts'
import { mayFailOver } from '../../vms/vm/failover-candidates.ts'
import { nodeLossImpact } from './remove-lost.ts'
import { RETRY_AFTER_POWER_OFF_HINT, refuseStillReplicating } from './still-running.ts'

const MAXIMUM_REASON_LENGTH = 200

/**
 * Records the confirmation that an offline node is powered off, which allows its VMs and volumes to
 * fail over, and returns those workloads. Throws FAILED_PRECONDITION if the node is still
 * reachable.
 */
export function decideConfirmNodeOff(
  state: StateView,
  { node: name, stamp, why }: CommandOf<'ConfirmNodeOff'>,
): Decision {
  if (why.length > MAXIMUM_REASON_LENGTH) {
    refuseInvalid(`reason: ${why.length} characters, at most ${MAXIMUM_REASON_LENGTH} are possible`)
  }

  const node = findNode(state, name)
  refuseStillReachable(state, node)

  const draft = createDraft(state, stamp)
  const released = withVmsThatFailOver(state, name, workloadsReleasedBy(state, name))
  if (currentOffConfirmation(node)) return draft.decision({ name, released })

  const { offlineSince = stamp.now } = node.status
  const { actor, now } = stamp
  const confirmedOff = { confirmedAt: now, actor, reason: why, offlineSince }
  draft.put('node', name, { ...node, status: { ...node.status, confirmedOff } })

  const { volumes, waiting } = released
  const counts = `volumes released for failover: ${volumes.length}, waiting for the node: ${waiting.length}`
  const message = why === '' ? counts : `${why}; ${counts}`
  draft.event('Normal', 'NodeConfirmedOff', `node/${name}`, message)
  return draft.decision({ name, released })
}

/** Leaves out the VMs that are stopped, tied to the node or elsewhere, or whose disks must wait. */
function withVmsThatFailOver(
  state: StateView,
  node: string,
  released: ReleasedWorkloads,
): ReleasedWorkloads {
  const machines = released.machines.filter((name) => {
    const vm = state.virtualMachines.get(name)!
    const mustWait = vm.status.disks.some(({ volume }) => released.waiting.includes(volume))
    return vm.status.node === node && mayFailOver(vm) && !mustWait
  })

  return { ...released, machines }
}

/**
 * Ends the confirmation of each node to which `reporter` has a DRBD connection. Such a node runs
 * again, and may go on writing after that connection breaks, even if its agent never reconnects.
 */
export function revokeOffConfirmations(
  draft: Draft,
  reporter: string,
  { replication }: ObservedReplica,
): void {
  for (const peer of replication?.peers.filter(isLinked) ?? []) {
    const node = draft.get('node', peer.node)
    if (!node || !currentOffConfirmation(node)) continue

    const { confirmedOff: _, ...status } = node.status
    draft.put('node', peer.node, { ...node, status })

    const message = `no longer counts as powered off: ${reporter} has a DRBD connection to it`
    draft.event('Warning', 'NodeOffConfirmationRevoked', `node/${peer.node}`, message)
  }
}

/** FAILED_PRECONDITION unless the node is Offline and no DRBD peer is connected to it. */
function refuseStillReachable(state: StateView, { meta, status }: Node): void {
  const { name } = meta
  if (status.phase !== 'Offline') {
    const readyChangedAt = status.conditions.find(({ type }) => type === 'Ready')?.lastTransitionAt
    const since =
      readyChangedAt === undefined ? '' : ` since ${new Date(readyChangedAt).toISOString()}`

    const from = status.address === '' ? '' : `, connected from ${status.address}`
    refuseOccupied(
      `node "${name}" is ${status.phase}${since}${from}: it is not off`,
      `to move its VMs and replicas: keelson node drain ${name}`,
      RETRY_AFTER_POWER_OFF_HINT,
    )
  }

  refuseStillReplicating(state, name)
}

/**
 * The effect of confirming that the node is off. `machines` are its VMs, and `volumes` are the
 * volumes in use on it that can then be used elsewhere. `waiting` lists the volumes and snapshots
 * that must wait for the node to return, because only it has their newest data.
 */
export function workloadsReleasedBy(state: StateView, node: string): ReleasedWorkloads {
  const { lost: waiting } = nodeLossImpact(state, node)

  const isReleasedByFencing = (name: string) => {
    const volume = state.volumes.get(name)!
    if (!isUsedOn(volume, node) || waiting.includes(name)) return false

    // If the volume tracks its attachments, it must also still be attached to the node.
    const { attachments } = volume.status
    return !attachments || attachments.some((attachment) => attachment.node === node)
  }

  const volumes = [...state.nodeIndex.volumesOn(node)].sort().filter(isReleasedByFencing)
  return { volumes, waiting, machines: [...state.nodeIndex.vmsOn(node)].sort() }
}
