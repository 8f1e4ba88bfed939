/** Starts, advances and ends the export of a volume as qcow2, for a download or a new image. */
import {
  cloneSnapshotName,
  formatSize,
  type Image,
  type Operation,
  type Volume,
} from '@keelson/shared/model'
import {
  advanceOperation,
  copyTimeMs,
  endOperation,
  externalStep,
  type NodeLoss,
  newOperation,
  type OperationType,
  type Reaction,
  recordProgress,
  runningOperation,
  type StepResult,
  startOperation,
  startUidOf,
} from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume, isOnline, requireFound } from '../../common/lookup.ts'
import { refuseVolume, refuseVolumeInUse } from '../../common/refuse.ts'
import { requireAvailable, volumeSubject } from '../replica/volume-record.ts'
import { abortSnapshot } from '../snapshot/consistency-group.ts'
import { snapshotSourceReplicas, takeSnapshots } from '../snapshot/snapshot.ts'
import { NODE_LOSS_POLICY } from '../volume/heal.ts'
import type { VolumeExport } from './record.ts'

/** An export survives a restart of the agent. */
const MAX_OFFLINE_MS = 60_000
/** Allows for a full-copy snapshot, and for a slow client: nodes report progress every 5 %. */
const MAX_IDLE_HOURS = 6
/** Gives the export's operation another name and UID than that of its snapshot. */
const OPERATION_PREFIX = 'x'

/** The state machine of an export. The node's report or the client ends the stage Sending. */
export const volumeExportOperation: OperationType<VolumeExport, 'Snapshotting' | 'Sending'> = {
  kind: 'VolumeExport',
  find: (draft, operation) =>
    draft.get('volumeExport', startUidOf(operation).slice(OPERATION_PREFIX.length)),
  put: (draft, record) => draft.put('volumeExport', record.uid, record),
  stageOf: ({ phase }) => (phase === 'Snapshotting' ? phase : 'Sending'),
  stages: {
    Snapshotting: { Failed: failIfSnapshotFailed, Sending: startSending, Cancelled: cancelExport },
    Sending: { Failed: failIfSnapshotFailed, Succeeded: externalStep, Cancelled: cancelExport },
  },
  claims: ({ volume }) => [
    {
      subject: `volume/${volume}`,
      activity: 'exporting',
      description: 'it is already being exported or copied to an image',
    },
  ],
  waitingFor(_, { node, phase, sizeBytes }) {
    const reason = phase === 'Sending' ? `${node} to send the volume` : 'a snapshot of the volume'
    return [{ reason, node, expectedMs: copyTimeMs(sizeBytes) }]
  },
  onNodeLost: { Snapshotting: onNodeLost, Sending: onNodeLost },
  nodeTimeoutMs: () => MAX_OFFLINE_MS,
  onPreempted: markFailed,
}

/**
 * The export's running operation or, if there is none, a placeholder that is not stored. An export
 * has no stored operation if it started before all coordinators ran 0.4.0.
 */
function operationOf(draft: Draft, { uid, volume }: VolumeExport): Operation {
  const anyTime = 0
  const unstored = newOperation('VolumeExport', `volume/${volume}`, OPERATION_PREFIX + uid, anyTime)
  const running = runningOperation(draft, 'VolumeExport', unstored.subject)
  return running?.meta.uid === unstored.meta.uid ? running : unstored
}

/**
 * Starts to export a volume, into `image` or else for a download, by taking a hidden snapshot.
 * Returns the export's record. The export and its snapshot both get the command's UID.
 */
export function startExport(draft: Draft, volume: Volume, image?: string): VolumeExport {
  const { state } = draft
  const { uid } = draft.stamp
  const { name } = volume.meta

  // Only one export of a volume runs at a time, because its snapshot counts toward no quota.
  requireAvailable(state, volume, 'export', 'cannot be exported')

  // The check above misses an export from before the upgrade to 0.4.0, which has no operation.
  for (const other of state.table('volumeExport').values()) {
    if (other.volume === name && other.phase !== 'Failed') {
      refuseVolumeInUse(
        volume,
        'is already being exported or copied to an image',
        'wait for that to finish',
      )
    }
  }

  const sources = snapshotSourceReplicas(state, volume)
  const sender = sources.find(
    ({ node }) =>
      isOnline(state, node) && state.nodes.get(node)!.status.capabilities.includes('volumeExport'),
  )
  if (!sender) {
    refuseVolume(volume, 'cannot be read: its nodes are offline or simulated')
  }

  const snapshot = cloneSnapshotName(volume.meta.uid, uid)
  const labels = {}
  const isGroup = sources.length > 1
  takeSnapshots(draft, [{ name: snapshot, uid, volume, sources }], labels, isGroup)

  const record: VolumeExport = {
    uid,
    volume: name,
    snapshot,
    sizeBytes: volume.spec.sizeBytes,
    node: sender.node,
    phase: 'Snapshotting',
    message: 'taking a snapshot',
    ...(image !== undefined && { image }),
  }

  draft.put('volumeExport', uid, record)
  startOperation(
    draft,
    'VolumeExport',
    volumeSubject(volume),
    record.message,
    OPERATION_PREFIX + uid,
  )

  return record
}

/** Starts to export a volume for a download. The decision's name is the export's UID. */
export function decideExportVolume(
  state: StateView,
  { name, stamp }: CommandOf<'ExportVolume'>,
): Decision {
  const draft = createDraft(state, stamp)
  const { uid } = startExport(draft, findVolume(state, name))
  draft.event('Normal', 'VolumeExportStarted', `volume/${name}`, 'downloading it as qcow2')
  return draft.decision({ name: uid })
}

/** Advances an export, fails one that has been idle too long, and removes a failed one. */
export function decideAdvanceExport(
  state: StateView,
  { idleMs, stamp, uid }: CommandOf<'AdvanceExport'>,
): Decision {
  const draft = createDraft(state, stamp)
  const record = state.table('volumeExport').get(uid)
  if (!record) return draft.decision({ name: uid })
  if (record.phase === 'Failed') endExport(draft, uid)
  else advanceOperation(draft, operationOf(draft, record), NODE_LOSS_POLICY)

  // Records are immutable, so a different object means that the step above has changed the export.
  const hasJustProgressed = draft.get('volumeExport', uid) !== record
  const maxIdleMs = MAX_IDLE_HOURS * 3_600_000
  if (idleMs >= maxIdleMs && !hasJustProgressed) {
    failExport(draft, record, `no progress for ${MAX_IDLE_HOURS} hours (${record.message})`)
  }

  return draft.decision({ name: uid })
}

/**
 * Fails an export if its snapshot has failed on any node, or is gone from the sending node. Returns
 * the failed record and the cause, or undefined if the export continues.
 */
function failIfSnapshotFailed(draft: Draft, record: VolumeExport): StepResult<VolumeExport> {
  const copies = draft.get('snapshot', record.snapshot)?.status.replicas ?? []
  const failed = copies.find(({ phase }) => phase === 'Failed')
  const isCopyOnSender = ({ node, phase }: (typeof copies)[number]): boolean =>
    node === record.node && phase !== 'Deleting'
  if (!failed && copies.some(isCopyOnSender)) return undefined

  const cause = failed
    ? `its snapshot failed: ${failed.message}`
    : 'its snapshot failed or was cancelled; keelson operation list shows why'

  return [markFailed(draft, record, cause), cause]
}

/** Tells the node to send the data once the snapshot is Ready. Returns undefined until then. */
function startSending(draft: Draft, record: VolumeExport): StepResult<VolumeExport> {
  if (draft.get('snapshot', record.snapshot)?.status.phase !== 'Ready') return undefined

  // This call stores the new phase. Returning the original record then causes no second write.
  reportProgress(draft, { ...record, phase: 'Sending' }, 'waiting for the node')
  draft.touchNode(record.node)
  return [record]
}

function cancelExport(draft: Draft, record: VolumeExport): StepResult<VolumeExport> {
  return [markFailed(draft, record, `cancelled by ${draft.stamp.actor}`)]
}

function onNodeLost(
  draft: Draft,
  record: VolumeExport,
  { message, node }: NodeLoss,
): Reaction<VolumeExport> {
  if (node !== record.node) return { action: 'continue', record }
  return { action: 'fail', record: markFailed(draft, record, message), message }
}

/** Ends a download, whether it is complete or not. */
export function decideEndExport(
  state: StateView,
  { isComplete, stamp, uid }: CommandOf<'EndExport'>,
): Decision {
  const draft = createDraft(state, stamp)
  const record = draft.get('volumeExport', uid)
  if (record && isComplete) completeExport(draft, record)
  else endExport(draft, uid)
  return draft.decision({ name: uid })
}

/** Marks an image Ready and ends its export, after the coordinator has stored the whole file. */
export function decideCompleteImage(
  state: StateView,
  { sha256, stamp, uid }: CommandOf<'CompleteImage'>,
): Decision {
  const draft = createDraft(state, stamp)
  const stored = state.table('volumeExport').get(uid)
  const record = requireFound(stored?.phase === 'Sending' ? stored : undefined, 'export', uid)
  updateImage(draft, record, { phase: 'Ready', message: '', format: 'qcow2', sha256 })
  draft.event(
    'Normal',
    'ImageReady',
    `image/${record.image}`,
    `copied from volume/${record.volume}`,
  )
  completeExport(draft, record)
  return draft.decision({ name: uid })
}

/** Shows a message to the waiting client, or on the image. */
export function reportProgress(draft: Draft, record: VolumeExport, message: string): void {
  draft.put('volumeExport', record.uid, { ...record, message })
  updateImage(draft, record, { message })
  recordProgress(draft, operationOf(draft, record).meta.name, { message })
}

/** Stops an export and records why. */
export function failExport(draft: Draft, record: VolumeExport, cause: string): void {
  draft.put('volumeExport', record.uid, markFailed(draft, record, cause))
  endOperation(draft, operationOf(draft, record), 'Failed', cause)
}

/** Marks an export and its image as Failed. The image's size becomes 0, to release its quota. */
function markFailed(draft: Draft, record: VolumeExport, cause: string): VolumeExport {
  const message = `cannot copy volume "${record.volume}": ${cause}`
  updateImage(draft, record, { phase: 'Failed', message, sizeBytes: 0 })
  if (draft.state.nodes.has(record.node)) draft.touchNode(record.node)
  if (record.image) draft.event('Warning', 'ImageFailed', `image/${record.image}`, message)
  return { ...record, phase: 'Failed', message }
}

/** Ends an export whose data has arrived. */
export function completeExport(draft: Draft, record: VolumeExport): void {
  endOperation(
    draft,
    operationOf(draft, record),
    'Succeeded',
    `exported ${formatSize(record.sizeBytes)}`,
  )
  endExport(draft, record.uid)
}

/** Removes an export, if there is one, and its snapshot. */
export function endExport(draft: Draft, uid: string): void {
  const record = draft.get('volumeExport', uid)
  if (!record) return

  // An export writes either to an image or to a client's download, which gives the cause.
  endOperation(
    draft,
    operationOf(draft, record),
    'Cancelled',
    record.image ? 'the image was deleted' : 'the client stopped the download',
  )
  draft.remove('volumeExport', uid)
  if (draft.state.nodes.has(record.node)) draft.touchNode(record.node)

  const snapshot = draft.get('snapshot', record.snapshot)
  if (snapshot && snapshot.meta.deletionRequestedAt === undefined) {
    abortSnapshot(draft, snapshot, 'the export has ended')
  }
}

/** Updates the status of the image that an export creates. Does nothing for a download. */
function updateImage(draft: Draft, record: VolumeExport, change: Partial<Image['status']>): void {
  const image = record.image && draft.get('image', record.image)
  if (image) {
    draft.put('image', image.meta.name, { ...image, status: { ...image.status, ...change } })
  }
}
