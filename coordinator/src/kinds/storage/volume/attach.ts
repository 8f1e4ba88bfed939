/**
 * Attaches and detaches replicated volumes. One node is attached at a time, and the next only after
 * the previous one reports that it is no longer primary. A time-limited second attachment allows
 * live migration. Unreplicated volumes are used on their own node and have no attachments.
 */
import { type Attachment, DETACHING_FROM, type Replica, type Volume } from '@keelson/shared/model'
import { findConflict, requireNoConflict } from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findNode, findVolume, isOnline, refuseStillDeleting } from '../../common/lookup.ts'
import { refuseVolume, refuseVolumeInUse } from '../../common/refuse.ts'
import { awaitsCurrentReplica } from '../replica/diskless-writers.ts'
import { isCurrent } from '../replica/preconditions.ts'
import { requireKnownWriters, withoutUnrecordedWriter } from '../replica/unrecorded-writers.ts'
import {
  putVolume,
  requireAvailable,
  volumeSubject,
  withReplicasDeleting,
  withStatus,
} from '../replica/volume-record.ts'
import { refuseOldSource, requireDualPrimarySafe, withUsableReplica } from './attach-checks.ts'
import { lacksQuorumOn, requireQuorumOverride } from './attach-quorum.ts'
import { isWriterFenced, refuseUnreachableWriter, requireUnused } from './exclusive-access.ts'
import { writerElsewhere } from './writers.ts'

/** Attaches a volume to a node. */
export function decideAttachVolume(state: StateView, command: CommandOf<'AttachVolume'>): Decision {
  const { node, sharedMs, stamp } = command
  const volume = findVolume(state, command.volume)
  const { name } = volume.meta
  findNode(state, node)

  const draft = createDraft(state, stamp)
  if (volume.meta.deletionRequestedAt !== undefined) refuseStillDeleting('volume', name)

  requireAvailable(state, volume, 'open', 'cannot be attached')

  if (!isReplicated(volume)) {
    requireLocal(volume, node)
    return draft.decision({ name })
  }

  const { attachments = [] } = volume.status
  const own = attachments.find((one) => one.node === node)
  const overridesQuorum = lacksQuorumOn(state, volume, node)
  const isRepeated = own && (own.expiresAt === undefined || sharedMs === 0)
  const overridesDistrust =
    command.force && volume.status.replicas.some((one) => one.node === node && !isCurrent(one))
  if (isRepeated && !overridesQuorum && !overridesDistrust) {
    if (awaitsCurrentReplica(state, volume, node)) refuseOldSource(state, volume, node)

    cancelDetach(draft, name, node)
    return draft.decision({ name })
  }

  requireAvailable(state, volume, 'attach', 'cannot be attached')

  if (!isOnline(state, node)) {
    refuseVolume(volume, `cannot be attached on ${node}, which is not online`)
  }

  const writer = sharedMs === 0 && writerElsewhere(state, name, node)
  if (writer) {
    refuseVolumeInUse(
      volume,
      `is attached read-write to VM "${writer.meta.name}" on ${writer.status.node}`,
      `attach it there, or stop the VM: keelson vm stop ${writer.meta.name}`,
    )
  }

  const others = attachments.filter((one) => one.node !== node)
  const isShared = sharedMs > 0 && others.length > 0 && !overridesQuorum
  if (isShared) requireDualPrimarySafe(state, volume, others, node)
  if (!isShared && !command.force) requireKnownWriters(state, volume, node)

  const silenced = isShared ? [] : requireUnused(state, volume, command)
  if (overridesQuorum) requireQuorumOverride(state, volume, node, command.force)

  const accepted = command.force ? withoutUnrecordedWriter(volume) : volume
  const usable = withUsableReplica(draft, accepted, command, silenced)
  const expiresAt = isShared ? { expiresAt: stamp.now + sharedMs } : {}
  const granted: Attachment = overridesQuorum
    ? { node, attachedAt: stamp.now, overridesQuorum }
    : { node, attachedAt: own?.attachedAt ?? stamp.now, ...expiresAt }

  putAttachments(draft, usable, isShared ? [...others, granted] : [granted])
  cancelDetach(draft, name, node)

  const { discardingNode } = usable.status
  const isLoss = discardingNode !== undefined && discardingNode !== volume.status.discardingNode
  const loss = isLoss ? `; newer writes on ${discardingNode} are discarded` : ''
  const override = command.force
    ? ', forced without quorum'
    : ', without quorum: the missing replicas are fenced'

  const forced = overridesQuorum ? override : ''
  const type = isLoss || overridesQuorum ? 'Warning' : 'Normal'
  draft.event(type, 'VolumeAttached', `volume/${name}`, `on ${node}${forced}${loss}`)
  return draft.decision({ name })
}

/** Whether it is a replicated device: it may have one replica only. */
export function isReplicated({ status }: Volume): boolean {
  return status.replicas.some(({ drbdNodeId }) => drbdNodeId !== undefined)
}

function requireLocal(volume: Volume, node: string): void {
  const places = volume.status.replicas.map((replica) => replica.node)
  if (places.includes(node)) return

  refuseVolume(
    volume,
    `is not replicated, and can be used on ${places.join(', ')} only`,
    'give it a class that always replicates, or use it there',
  )
}

/**
 * Stores a volume with these attachments. An attachment concerns only its own node; all nodes are
 * notified of dual-primary mode, membership changes and discarded changes.
 */
function putAttachments(draft: Draft, volume: Volume, wanted: readonly Attachment[]): void {
  const before = draft.state.volumes.get(volume.meta.name)!.status
  const had = before.attachments ?? []
  putVolume(draft, withStatus(volume, { attachments: wanted.length > 0 ? wanted : undefined }))

  const { discardingNode, replicas } = volume.status
  const isShared = [...had, ...wanted].some(({ expiresAt }) => expiresAt !== undefined)
  const isWide =
    isShared || before.replicas !== replicas || before.discardingNode !== discardingNode

  for (const { node } of isWide ? replicas : [...had, ...wanted]) draft.touchNode(node)
}

/** Ends the use of a volume on one node, or on all. */
export function decideDetachVolume(
  state: StateView,
  { node, stamp, volume: name }: CommandOf<'DetachVolume'>,
): Decision {
  const volume = findVolume(state, name)
  if (node !== '') findNode(state, node)

  const draft = createDraft(state, stamp)
  const isMeant = (one: { readonly node: string }) => node === '' || one.node === node
  const attached = volume.status.attachments?.some(isMeant) ?? false
  const client = volume.status.replicas.some((one) => isIdleClient(one) && isMeant(one))
  if (!attached && !client) return draft.decision({ name })

  requireNoConflict(state, volumeSubject(volume), 'detach', 'cannot be detached')

  const silent = volume.status.attachments?.find(
    (one) => isMeant(one) && !isOnline(state, one.node) && !isWriterFenced(state, volume, one.node),
  )
  if (silent) refuseUnreachableWriter(state, volume, silent.node, 'is attached')

  detach(draft, volume, isMeant)
  return draft.decision({ name })
}

/** Ends the use of a volume on a node that says it has closed it; not while a snapshot is taken. */
export function detachFrom(draft: Draft, name: string, node: string): void {
  const volume = draft.get('volume', name)
  const isAttached = volume?.status.attachments?.some((one) => one.node === node)
  if (isAttached && !findConflict(draft.state, `volume/${name}`, 'detach')) {
    detach(draft, volume!, (one) => one.node === node)
  }
}

/** Keeps an attachment whose detach is pending. */
export function cancelDetach(draft: Draft, name: string, node: string): void {
  const volume = draft.get('volume', name)!
  const conditions = volume.status.conditions.filter(({ type }) => type !== DETACHING_FROM + node)
  if (conditions.length < volume.status.conditions.length) {
    putVolume(draft, withStatus(volume, { conditions }))
  }
}

function isIdleClient({ phase, role }: Replica): boolean {
  return role === 'Diskless' && phase !== 'Deleting'
}

/** Takes attachments away, and the replicas that were there for them only. */
function detach(
  draft: Draft,
  volume: Volume,
  isMeant: (one: { readonly node: string }) => boolean,
): void {
  const { attachments = [] } = volume.status
  const ended = attachments.filter(isMeant)
  const left = attachments.filter((one) => !isMeant(one))

  const isClient = (one: Replica) => isIdleClient(one) && isMeant(one)
  const hasClient = volume.status.replicas.some(isClient)
  putAttachments(draft, hasClient ? withReplicasDeleting(volume, isClient) : volume, left)

  const from = ended.map(({ node }) => node)
  draft.event('Normal', 'VolumeDetached', `volume/${volume.meta.name}`, `from ${from.join(', ')}`)
}

/** Ends second attachments whose time is over; one that cannot end now is looked at again. */
export function decideExpireAttachments(
  state: StateView,
  { stamp, volumes }: CommandOf<'ExpireAttachments'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const name of volumes) {
    const volume = state.volumes.get(name)
    const over = expiredAttachment(volume, stamp.now)
    if (!volume || !over || !isOnline(state, over.node)) continue
    if (findConflict(state, volumeSubject(volume), 'detach')) continue

    detach(draft, volume, ({ node }) => node === over.node)

    const message = `the dual-primary period on ${over.node} has expired; close the device there`
    draft.event('Warning', 'VolumeSharingOver', `volume/${name}`, message)
  }

  return draft.decision({ name: '' })
}

/** The attachment of a volume that has ended by now; undefined if none has. */
export function expiredAttachment(volume: Volume | undefined, now: number): Attachment | undefined {
  return volume?.status.attachments?.find(({ expiresAt = now + 1 }) => expiresAt <= now)
}
