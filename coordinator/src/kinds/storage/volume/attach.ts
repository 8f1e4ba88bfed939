/**
 * Attaches and detaches replicated volumes. One node is attached at a time, and the next only after
 * the previous one reports that it is no longer primary. A time-limited second attachment allows
 * live migration. Unreplicated volumes are used on their own node and have no attachments.
 */

import { type Attachment, DETACHING_FROM, type Volume } from '@keelson/shared/model'
import { findConflict, requireNoConflict } from '../../../operations/index.ts'
import { createDraft, type Draft, isReplicated, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findNode, findVolume, isOnline, refuseStillDeleting } from '../../common/lookup.ts'
import { mayHoldVm } from '../../common/possible-guests.ts'
import { refuseVolume, refuseVolumeInUse } from '../../common/refuse.ts'
import { showsAllWrites } from '../replica/current-replicas.ts'
import { findReplica, withStatus } from '../replica/status.ts'
import { putVolume, requireAvailable, volumeSubject } from '../replica/volume-record.ts'
import { findWriter } from '../replica/writers.ts'
import { awaitsCurrentReplica, requireDualPrimarySafe, withUsableReplica } from './attach-checks.ts'
import {
  isWriterFencedOrOutvoted,
  refuseUnreachableWriter,
  requireUnused,
} from './exclusive-access.ts'
import { withForcedWriter } from './forced-attach.ts'
import { writerElsewhere } from './writers.ts'

/**
 * Attaches a volume to a node, which makes that node DRBD primary. The attachment is exclusive,
 * unless `sharedMs` allows a second primary for that long, for a live migration. `force` accepts
 * the loss of newer writes on other nodes.
 */
export function decideAttachVolume(state: StateView, command: CommandOf<'AttachVolume'>): Decision {
  const { node, sharedMs, stamp } = command
  const volume = findVolume(state, command.volume)
  const { name } = volume.meta
  findNode(state, node) // Raises NOT_FOUND.

  const draft = createDraft(state, stamp)
  if (volume.meta.deletionRequestedAt !== undefined) refuseStillDeleting('volume', name)

  requireAvailable(state, volume, 'open', 'cannot be attached')

  // A volume without DRBD is opened directly on its node, so no attachment is recorded.
  if (!isReplicated(volume)) {
    requireLocal(volume, node)
    return draft.decision({ name })
  }

  if (isRepeatedAttach(state, volume, command)) {
    // If the node is still waiting for current data, report that instead of success.
    if (awaitsCurrentReplica(state, volume, node)) withUsableReplica(state, volume, command)

    cancelDetach(draft, name, node)
    return draft.decision({ name })
  }

  // Some operations, such as a snapshot, pass the check for 'open' above, but forbid a change of
  // the attachments.
  requireAvailable(state, volume, 'attach', 'cannot be attached')

  if (!isOnline(state, node)) {
    refuseVolume(volume, `cannot be attached on ${node}, which is not online`)
  }

  const isExclusive = sharedMs === 0
  const writer = isExclusive && writerElsewhere(state, name, node)
  if (writer) {
    refuseVolumeInUse(
      volume,
      `is attached read-write to VM "${writer.meta.name}" on ${writer.status.node}`,
      `attach it there, or stop the VM: keelson vm stop ${writer.meta.name}`,
    )
  }

  grantAttachment(draft, volume, command)
  return draft.decision({ name })
}

/** Whether the node already has an attachment, and the request asks for nothing beyond it. */
function isRepeatedAttach(
  state: StateView,
  volume: Volume,
  { force, node, sharedMs }: CommandOf<'AttachVolume'>,
): boolean {
  const existing = volume.status.attachments?.find((attachment) => attachment.node === node)
  if (!existing) return false

  const extendsDualPrimary = existing.expiresAt !== undefined && sharedMs !== 0
  return !extendsDualPrimary && !(force && needsForce(state, volume, node))
}

/** Whether `force` changes anything: the node's data is unproven, or another may write. */
function needsForce(state: StateView, volume: Volume, node: string): boolean {
  const replica = findReplica(volume, node)
  if (!replica || !showsAllWrites(state, volume, replica)) return true

  const { isUnconfirmed, stage } = findWriter(volume, node) ?? {}
  const hasOtherWriter = volume.status.writers?.some(
    (writer) => writer.node !== node && writer.stage !== 'CutOff',
  )

  return Boolean(hasOtherWriter || isUnconfirmed || stage === 'Waiting')
}

/** Checks that the node can become DRBD primary, and stores its attachment. */
function grantAttachment(draft: Draft, volume: Volume, command: CommandOf<'AttachVolume'>): void {
  const { state } = draft
  const { force, node, sharedMs, stamp } = command
  const { attachments = [] } = volume.status
  const existing = attachments.find((attachment) => attachment.node === node)

  // No other node may be writing, except for the source of a live migration.
  const others = attachments.filter((attachment) => attachment.node !== node)
  const isDualPrimary = sharedMs > 0 && others.length > 0
  if (isDualPrimary) requireDualPrimarySafe(state, volume, others, node)
  if (!isDualPrimary) requireUnused(state, volume, command)

  const usable = withUsableReplica(state, volume, { force: force && !isDualPrimary, node })
  const isForced = force && !isDualPrimary && needsForce(state, usable, node)
  const next = isForced ? withForcedWriter(state, usable, node, stamp.now) : usable

  // The agent recognizes a forced promotion by its `attachedAt`, so each one gets a new time.
  const expiresAt = isDualPrimary ? { expiresAt: stamp.now + sharedMs } : {}
  const granted: Attachment =
    next === usable
      ? { node, attachedAt: existing?.attachedAt ?? stamp.now, ...expiresAt }
      : { node, attachedAt: stamp.now, overridesQuorum: true }

  putAttachments(draft, next, isDualPrimary ? [...others, granted] : [granted])
  cancelDetach(draft, volume.meta.name, node)
  recordAttachEvent(draft, volume, next, granted)
}

/** Records the event for an attach. It is a warning if the attach is forced. */
function recordAttachEvent(
  draft: Draft,
  before: Volume,
  after: Volume,
  { node, overridesQuorum: isForced }: Attachment,
): void {
  const subject = volumeSubject(before)
  if (!isForced) return draft.event('Normal', 'VolumeAttached', subject, `on ${node}`)

  const { discardingNode } = after.status
  const discardsWrites = discardingNode && discardingNode !== before.status.discardingNode
  const discardNote = discardsWrites ? `; newer writes on ${discardingNode} are discarded` : ''
  draft.event('Warning', 'VolumeAttached', subject, `on ${node}, forced${discardNote}`)
}

/** Raises FAILED_PRECONDITION unless an unreplicated volume is stored on this node. */
function requireLocal(volume: Volume, node: string): void {
  const replicaNodes = volume.status.replicas.map((replica) => replica.node)
  if (replicaNodes.includes(node)) return

  refuseVolume(
    volume,
    `is not replicated, and can be used on ${replicaNodes.join(', ')} only`,
    'give it a class that always replicates, or use it there',
  )
}

/**
 * Stores a volume with these attachments, and notifies the previously and newly attached nodes. All
 * of its nodes are notified if dual-primary mode is involved, the replicas change, or another node
 * has to discard its changes.
 */
function putAttachments(draft: Draft, volume: Volume, attachments: readonly Attachment[]): void {
  const before = draft.state.volumes.get(volume.meta.name)!.status
  const previous = before.attachments ?? []
  putVolume(
    draft,
    withStatus(volume, { attachments: attachments.length > 0 ? attachments : undefined }),
  )

  const { discardingNode, replicas } = volume.status
  // Only the attachment of a second primary has an expiry time.
  const isDualPrimary = [...previous, ...attachments].some(
    ({ expiresAt }) => expiresAt !== undefined,
  )

  const affectsAllNodes =
    isDualPrimary || before.replicas !== replicas || before.discardingNode !== discardingNode

  for (const { node } of affectsAllNodes ? replicas : [...previous, ...attachments]) {
    draft.touchNode(node)
  }
}

/** Detaches a volume from a node, or from all nodes if none is named. */
export function decideDetachVolume(
  state: StateView,
  { node, stamp, volume: name }: CommandOf<'DetachVolume'>,
): Decision {
  const volume = findVolume(state, name)
  if (node !== '') findNode(state, node) // Raises NOT_FOUND.

  const draft = createDraft(state, stamp)
  const isSelected = (entry: { readonly node: string }) => node === '' || entry.node === node
  if (!volume.status.attachments?.some(isSelected)) return draft.decision({ name })

  requireNoConflict(state, volumeSubject(volume), 'detach', 'cannot be detached')

  // An offline node cannot confirm the detach, so it must be fenced or have provably lost quorum.
  const unfenced = volume.status.attachments?.find(
    (attachment) =>
      isSelected(attachment) &&
      !isOnline(state, attachment.node) &&
      !isWriterFencedOrOutvoted(state, volume, attachment.node),
  )
  if (unfenced) refuseUnreachableWriter(state, volume, unfenced.node, 'is attached')

  detach(draft, volume, isSelected)
  return draft.decision({ name })
}

/** Detaches a volume that a node has closed, unless an operation such as a snapshot forbids it. */
export function detachFrom(draft: Draft, name: string, node: string): void {
  const volume = draft.get('volume', name)
  const isAttached = volume?.status.attachments?.some((attachment) => attachment.node === node)
  if (isAttached && !findConflict(draft.state, `volume/${name}`, 'detach')) {
    detach(draft, volume!, (attachment) => attachment.node === node)
  }
}

/** Cancels a deferred detach, so that the attachment stays. */
export function cancelDetach(draft: Draft, name: string, node: string): void {
  const volume = draft.get('volume', name)!
  const conditions = volume.status.conditions.filter(({ type }) => type !== DETACHING_FROM + node)
  if (conditions.length < volume.status.conditions.length) {
    putVolume(draft, withStatus(volume, { conditions }))
  }
}

/** Removes the attachments of the selected nodes. A client goes once it has stepped down. */
function detach(
  draft: Draft,
  volume: Volume,
  isSelected: (entry: { readonly node: string }) => boolean,
): void {
  const { attachments = [] } = volume.status
  const ended = attachments.filter(isSelected)
  const remaining = attachments.filter((attachment) => !isSelected(attachment))

  putAttachments(draft, volume, remaining)

  const detachedNodes = ended.map(({ node }) => node)
  draft.event(
    'Normal',
    'VolumeDetached',
    `volume/${volume.meta.name}`,
    `from ${detachedNodes.join(', ')}`,
  )
}

/** Ends expired and abandoned second attachments. Those that cannot end now are retried later. */
export function decideExpireAttachments(
  state: StateView,
  { stamp, volumes }: CommandOf<'ExpireAttachments'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const name of volumes) {
    const volume = state.volumes.get(name)
    if (!volume || findConflict(state, volumeSubject(volume), 'detach')) continue

    const abandoned = abandonedAttachment(state, volume, stamp.now)
    if (abandoned) {
      detach(draft, volume, ({ node }) => node === abandoned.node)
      continue
    }

    // An offline node could not confirm the detach.
    const expired = expiredAttachment(volume, stamp.now)
    if (!expired || !isOnline(state, expired.node)) continue

    detach(draft, volume, ({ node }) => node === expired.node)

    const message = `the dual-primary period on ${expired.node} has expired; close the device there`
    draft.event('Warning', 'VolumeSharingOver', `volume/${name}`, message)
  }

  return draft.decision({ name: '' })
}

/** The volume's dual-primary attachment, if its time limit has passed. */
export function expiredAttachment(volume: Volume | undefined, now: number): Attachment | undefined {
  return volume?.status.attachments?.find(
    ({ expiresAt }) => expiresAt !== undefined && expiresAt <= now,
  )
}

/**
 * The one of two attachments whose node is offline, cannot write and has no use for it any more.
 * That node cannot release it, and the other would get neither a promotion nor a grant beside it.
 */
export function abandonedAttachment(
  state: StateView,
  volume: Volume,
  now: number,
): Attachment | undefined {
  const { attachments = [] } = volume.status
  if (attachments.length < 2) return undefined

  const vms = [...state.nodeIndex.vmsOf(volume.meta.name)]

  // A guest that runs on after a failed migration need not wait until the target has removed it.
  function hasLeft(vm: string, node: string): boolean {
    const { status } = state.virtualMachines.get(vm) ?? {}
    const runsElsewhere = status?.phase === 'Running' && status.targetNode === ''
    return status?.node !== node && (runsElsewhere || !mayHoldVm(state, vm, node))
  }

  const isUnused = (node: string): boolean =>
    expiredAttachment(volume, now)?.node === node ||
    (vms.length > 0 && vms.every((vm) => hasLeft(vm, node)))

  return attachments.find(
    ({ node }) =>
      !isOnline(state, node) && isUnused(node) && isWriterFencedOrOutvoted(state, volume, node),
  )
}
