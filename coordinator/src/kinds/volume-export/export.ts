/** Starting, advancing and ending exports. */
import { hiddenName, type Image, type Volume } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../state/index.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { findVolume, found, isOnline } from '../common/lookup.ts'
import { inUse, refuse } from '../common/refuse.ts'
import { offlineMs } from '../replica/snapshot-copies.ts'
import { giveUpSnapshot } from '../snapshot/moment.ts'
import { sourcesOf, takeSnapshots } from '../snapshot/snapshot.ts'
import type { VolumeExport } from './record.ts'

/** An export survives a restart of the agent. */
const MAX_OFFLINE_MS = 60_000
/** Allows for a full-copy snapshot, and for a slow client: nodes report progress every 5 %. */
const MAX_IDLE_HOURS = 6

/** Takes the snapshot. The export and the snapshot get the command's UID. */
export function startExport(draft: Draft, volume: Volume, image?: string): VolumeExport {
  const { state } = draft
  const { uid } = draft.stamp
  const { name } = volume.meta
  // Their snapshots have no quota.
  for (const other of state.table('volumeExport').values())
    if (other.volume === name && other.phase !== 'Failed')
      inUse(volume, 'is already being exported or copied to an image', 'wait for that to finish')
  const sources = sourcesOf(state, volume)
  const sender = sources.find(
    ({ node }) =>
      isOnline(state, node) && state.nodes.get(node)!.status.capabilities.includes('volumeExport'),
  )
  if (!sender)
    refuse(volume, 'cannot be read: its nodes are offline, simulated, or run agents before 0.3.0')
  const snapshot = hiddenName(volume.meta.uid, uid)
  takeSnapshots(draft, [{ name: snapshot, uid, volume, sources }], {}, sources.length > 1)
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
  return record
}

/** Starts a download. */
export function decideExportVolume(
  state: StateView,
  { name, stamp }: CommandOf<'ExportVolume'>,
): Decision {
  const draft = createDraft(state, stamp)
  const { uid } = startExport(draft, findVolume(state, name))
  draft.event('Normal', 'VolumeExportStarted', `volume/${name}`, 'downloading it as qcow2')
  return draft.decision({ name: uid })
}

/** Tells the node once the snapshot is ready, and fails an export that cannot finish. */
export function decideAdvanceExport(
  state: StateView,
  { idleMs, stamp, uid }: CommandOf<'AdvanceExport'>,
): Decision {
  const draft = createDraft(state, stamp)
  const record = state.table('volumeExport').get(uid)
  if (!record) return draft.decision({ name: uid })
  const obstacle = findObstacle(draft, record)
  const isTaken = state.snapshots.get(record.snapshot)?.status.phase === 'Ready'
  if (record.phase === 'Failed') endExport(draft, uid)
  else if (obstacle) failExport(draft, record, obstacle)
  else if (record.phase === 'Snapshotting' && isTaken) {
    reportProgress(draft, { ...record, phase: 'Sending' }, 'waiting for the node')
    draft.touchNode(record.node)
  } else if (idleMs >= MAX_IDLE_HOURS * 3_600_000)
    failExport(draft, record, `no progress for ${MAX_IDLE_HOURS} hours (${record.message})`)
  return draft.decision({ name: uid })
}

function findObstacle(
  draft: Draft,
  { node, snapshot: name, volume }: VolumeExport,
): string | undefined {
  const snapshot = draft.get('snapshot', name)
  const copies = snapshot?.status.replicas ?? []
  if (!copies.some((copy) => copy.node === node && copy.phase !== 'Deleting'))
    return 'its snapshot failed or was cancelled; keelson operation list shows why'
  const failed = copies.find(({ phase }) => phase === 'Failed')
  if (failed) return `its snapshot failed: ${failed.message}`
  if (draft.get('volume', volume)?.status.move)
    return 'a replica is being moved; try again afterward'
  return offlineMs(draft, node) > MAX_OFFLINE_MS ? `node ${node} is offline` : undefined
}

/** Ends a download, whether it is complete or not. */
export function decideEndExport(
  state: StateView,
  { stamp, uid }: CommandOf<'EndExport'>,
): Decision {
  const draft = createDraft(state, stamp)
  endExport(draft, uid)
  return draft.decision({ name: uid })
}

/** The coordinator has stored the whole file of an image. */
export function decideCompleteImage(
  state: StateView,
  { sha256, stamp, uid }: CommandOf<'CompleteImage'>,
): Decision {
  const draft = createDraft(state, stamp)
  const stored = state.table('volumeExport').get(uid)
  const record = found(stored?.phase === 'Sending' ? stored : undefined, 'export', uid)
  updateImage(draft, record, { phase: 'Ready', message: '', format: 'qcow2', sha256 })
  draft.event(
    'Normal',
    'ImageReady',
    `image/${record.image}`,
    `copied from volume/${record.volume}`,
  )
  endExport(draft, uid)
  return draft.decision({ name: uid })
}

/** Shows a message to the waiting client, or on the image. */
export function reportProgress(draft: Draft, record: VolumeExport, message: string): void {
  draft.put('volumeExport', record.uid, { ...record, message })
  updateImage(draft, record, { message })
}

/** Stops an export and records why. A failed image takes no quota. */
export function failExport(draft: Draft, record: VolumeExport, cause: string): void {
  const message = `cannot copy volume "${record.volume}": ${cause}`
  draft.put('volumeExport', record.uid, { ...record, phase: 'Failed', message })
  updateImage(draft, record, { phase: 'Failed', message, sizeBytes: 0 })
  if (draft.state.nodes.has(record.node)) draft.touchNode(record.node)
  if (record.image) draft.event('Warning', 'ImageFailed', `image/${record.image}`, message)
  else draft.event('Warning', 'VolumeExportFailed', `volume/${record.volume}`, cause)
}

/** Removes an export, if there is one, and its snapshot. */
export function endExport(draft: Draft, uid: string): void {
  const record = draft.get('volumeExport', uid)
  if (!record) return
  draft.remove('volumeExport', uid)
  if (draft.state.nodes.has(record.node)) draft.touchNode(record.node)
  const snapshot = draft.get('snapshot', record.snapshot)
  if (snapshot && snapshot.meta.deletionRequestedAt === undefined)
    giveUpSnapshot(draft, snapshot, 'the export has ended')
}

function updateImage(draft: Draft, record: VolumeExport, change: Partial<Image['status']>): void {
  const image = record.image && draft.get('image', record.image)
  if (image)
    draft.put('image', image.meta.name, { ...image, status: { ...image.status, ...change } })
}
