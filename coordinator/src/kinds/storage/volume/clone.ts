/**
 * Creates volumes from snapshots, volumes and images; cancelling deletes the new volume. A clone
 * takes a hidden snapshot, restores it and deletes it. Both records exist from the start, which
 * reserves their space and makes the operation resumable; nodes get the volume once the snapshot is
 * ready. A volume from an image is a clone of the image's cache volume in the same pool.
 */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import {
  cloneSnapshotName,
  formatSize,
  type Operation,
  type Replica,
  type Snapshot,
  snapshotCopies,
  takesNewWork,
  type Volume,
  wasCompleted,
} from '@keelson/shared/model'
import {
  copyTimeMs,
  type NodeLoss,
  type OperationType,
  type Reaction,
  recordProgress,
  type StepResult,
  startOperation,
  waitsOfChild,
} from '../../../operations/index.ts'
import {
  createDraft,
  type Draft,
  dataReplicas,
  matchesSectors,
  poolId,
  type StateView,
  smallestSectorBytes,
  type VolumeRecord,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import {
  findSnapshot,
  findVolume,
  isOnline,
  newMeta,
  requireUnusedName,
} from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { requiresEncryption } from '../../copies/index.ts'
import {
  alwaysUsesDrbd,
  newReplicas,
  type PoolLocation,
  requirePoolCapacity,
  requireSnapshotCapacity,
  withNewDataReplica,
  withSnapshotHoldersFirst,
} from '../replica/allocation.ts'
import { refuseAttached, refuseInUse } from '../replica/busy.ts'
import { placeAddedReplica, whyReplicationIncompatible } from '../replica/move-target.ts'
import { hasSynced } from '../replica/preconditions.ts'
import { retireReplica, waitToRetire } from '../replica/removal.ts'
import { findReplica } from '../replica/status.ts'
import {
  putVolume,
  sourceSnapshotClaim,
  VOLUME_OPERATION_SUBJECT,
  volumeClaim,
} from '../replica/volume-record.ts'
import { replicaWaits } from '../replica/waits.ts'
import { dropSnapshots } from '../snapshot/consistency-group.ts'
import { snapshotSourceReplicas, takeSnapshots } from '../snapshot/snapshot.ts'
import { isLeftOutsideClass, leaveCrowdedGroups, requireTenantRules } from './copy-rules.ts'
import {
  copiedSpec,
  originOf,
  recordProtection,
  resolveCopySize,
  specWithoutClass,
} from './copy-spec.ts'
import { prepareImageSource } from './image-source.ts'
import { markDeleting } from './volume.ts'

/** How the caller treats the new volume. */
export interface CopyOptions {
  /** The caller moves the volume to satisfy its rules, or else calls `leaveCrowdedGroups`. */
  readonly isPlacedLater?: boolean
}

/**
 * Creates a volume from a snapshot, on the nodes that have the snapshot. `isPlacedLater` means that
 * the caller will move the volume to satisfy its placement rules.
 */
export function decideRestoreSnapshot(
  state: StateView,
  command: CommandOf<'RestoreSnapshot'>,
  { isPlacedLater }: CopyOptions = {},
): Decision {
  const { stamp, volume: name } = command
  const snapshot = findSnapshot(state, command.snapshot)
  requireUnusedName('volume', state.volumes.get(name), stamp)

  const source = findVolume(state, snapshot.spec.volume)
  const { choice, notes, spec } = restoredSpec(state, snapshot, source, command, isPlacedLater)
  const { sizeBytes } = spec

  const draft = createDraft(state, stamp)
  if (snapshot.status.phase !== 'Ready') {
    refusePrecondition(
      `snapshot "${command.snapshot}" is ${snapshot.status.phase}, only a Ready one can be restored`,
    )
  }

  // Start in the pools that have the snapshot. Unless the user chose a replica count or class, the
  // volume may start with fewer replicas than its source.
  const meta = newMeta(name, command.labels, stamp, originOf(command, source))
  const { preferred, fallbackPools } = restoreSources(state, snapshot)
  const allowsFewerReplicas = !command.replicas && !command.storageClass
  createInSourcePools(
    draft,
    preferred,
    { meta, spec, ...choice },
    {
      fallbackPools,
      allowsFewerReplicas,
    },
  )
  requireTenantRules(draft, name, source)

  // Leave the anti-affinity groups that this location violates.
  if (!isPlacedLater) notes.push(...leaveCrowdedGroups(draft, name))

  // Warn of what the volume does not inherit from its source, such as encryption or I/O limits.
  recordProtection(draft, name, source, notes)

  const message = `restoring ${command.snapshot} (${formatSize(sizeBytes)})`
  const operation = startOperation(draft, 'SnapshotRestore', `volume/${name}`, message)
  return draft.decision({ name, operation, notes })
}

/**
 * Derives the spec of a volume that is restored from a snapshot of `source`. The notes name the
 * source's protections that it does not inherit. `isPlacedLater` means that the caller will move
 * the volume to satisfy its placement rules.
 */
function restoredSpec(
  state: StateView,
  snapshot: Snapshot,
  source: Volume,
  command: CommandOf<'RestoreSnapshot'>,
  isPlacedLater: boolean | undefined,
) {
  const { sizeBytes: sourceBytes } = snapshot.status
  const sizeBytes = resolveCopySize(
    sourceBytes,
    command.sizeBytes,
    `snapshot "${command.snapshot}"`,
    'a volume',
  )

  // After a storage migration, the snapshot may be in a pool that its volume's class does not
  // allow. The new volume has to start in that pool, so it gets no class.
  const losesClass =
    !command.storageClass && !isPlacedLater && isLeftOutsideClass(state, snapshot, source)

  const deriveSpec = losesClass ? specWithoutClass : copiedSpec
  const { choice, notes, spec: base } = deriveSpec(state, source, command, command.snapshot)
  const protection = command.deletionProtection && { deletionProtection: true }
  const spec = { ...base, ...protection, sizeBytes }
  return { choice, notes, spec }
}

/**
 * Splits a snapshot's copies into those to restore from (`preferred`) and the rest
 * (`fallbackPools`). Copies on online, uncordoned nodes are preferred, or else one copy on a
 * cordoned node. Raises FAILED_PRECONDITION if all copies are offline.
 */
function restoreSources(state: StateView, snapshot: Snapshot) {
  const copies = snapshotCopies(snapshot)
  const online = copies.filter(({ node }) => isOnline(state, node))
  if (online.length === 0) {
    refusePrecondition(
      `snapshot "${snapshot.meta.name}" is only on offline nodes: ${copies.map(({ node }) => node).join(', ')}`,
      'bring one of them back, then restore it again',
    )
  }

  const schedulable = online.filter(({ node }) => takesNewWork(state.nodes.get(node)))
  const preferred = schedulable.length > 0 ? schedulable : online.slice(0, 1)
  return { preferred, fallbackPools: copies.filter((copy) => !preferred.includes(copy)) }
}

/**
 * Creates a volume as a point-in-time copy of another, through a temporary hidden snapshot.
 * `isPlacedLater` means that the caller will move the copy to satisfy its placement rules.
 */
export function decideCloneVolume(
  state: StateView,
  command: CommandOf<'CloneVolume'>,
  { isPlacedLater }: CopyOptions = {},
): Decision {
  const { labels, name, snapshotUid, stamp } = command
  const volume = findVolume(state, command.volume)
  const draft = createDraft(state, stamp)
  requireUnusedName('volume', state.volumes.get(name), stamp)

  const snapshot = cloneSnapshotName(volume.meta.uid, stamp.uid)
  const { sizeBytes: sourceBytes } = volume.spec
  const sizeBytes = resolveCopySize(
    sourceBytes,
    command.sizeBytes,
    `volume "${command.volume}"`,
    'a copy',
  )

  // `notes` name the source's protections, such as encryption, that the clone does not inherit.
  const { choice, notes, spec: base } = copiedSpec(state, volume, command, snapshot)
  const spec = { ...base, sizeBytes }

  if (state.snapshots.has(snapshot)) {
    throw new KeelsonError('ABORTED', `snapshot "${snapshot}" exists; try again`)
  }

  // Snapshot every replica of the source, as a consistency group if there are several.
  const sources = snapshotSourceReplicas(state, volume)
  const requested = { name: snapshot, uid: snapshotUid, volume, sources }
  const snapshotLabels = {}
  const isGroup = sources.length > 1
  takeSnapshots(draft, [requested], snapshotLabels, isGroup)

  // Each pool needs space for both the snapshot and the new volume.
  for (const source of sources) requireSnapshotCapacity(state, source, sourceBytes + sizeBytes)

  const meta = newMeta(name, labels, stamp, originOf(command, volume))
  createInSourcePools(draft, sources, { meta, spec, ...choice })
  requireTenantRules(draft, name, volume)

  // Leave the anti-affinity groups that this location violates.
  if (!isPlacedLater) notes.push(...leaveCrowdedGroups(draft, name))

  // Warn of what the clone does not inherit from its source.
  recordProtection(draft, name, volume, notes)

  const message = `copying ${command.volume} (${formatSize(sizeBytes)})`
  const operation = startOperation(draft, 'VolumeClone', `volume/${name}`, message)
  return draft.decision({ name, operation, notes })
}

/**
 * Creates a volume from an internal (hidden) snapshot that the caller has started to take. The
 * clone operation deletes that snapshot when it has finished.
 */
export function decideCloneFromHidden(
  state: StateView,
  command: CommandOf<'RestoreSnapshot'>,
): Decision {
  const { labels, stamp, volume: name } = command
  const snapshot = state.snapshots.get(command.snapshot)!
  const source = findVolume(state, snapshot.spec.volume)
  const { choice, notes, spec } = copiedSpec(state, source, command, command.snapshot)
  const meta = newMeta(name, labels, stamp, originOf(command, source))
  const draft = createDraft(state, stamp)
  createInSourcePools(draft, snapshot.status.replicas, { meta, spec, ...choice })
  recordProtection(draft, name, source, notes)

  const message = `copying ${source.meta.name} (${formatSize(spec.sizeBytes)})`
  const operation = startOperation(draft, 'VolumeClone', `volume/${name}`, message)
  return draft.decision({ name, operation, notes })
}

/** The state machine of a clone. Reports on the new volume and on its snapshot advance it. */
export const volumeClone: OperationType<Volume, 'Copying'> = {
  ...VOLUME_OPERATION_SUBJECT,
  kind: 'VolumeClone',
  stageOf: () => 'Copying',
  stages: {
    Copying: { Succeeded: finishWhenCopied, Failed: failIfSourceMissing, Cancelled: cancelCopy },
  },
  claims(volume) {
    const populating = volumeClaim(volume, 'populating', 'it is still being created')
    const { image } = volume.spec
    if (image === undefined) return [populating, sourceSnapshotClaim(volume)]
    return [
      populating,
      sourceSnapshotClaim(volume),
      {
        subject: `image/${image}`,
        activity: 'reading',
        description: `it is being copied to ${populating.subject}`,
      },
    ]
  },
  waitingFor(state, volume) {
    const { image, sizeBytes, sourceSnapshot } = volume.spec
    const waits = replicaWaits(state, volume)
    if (wasCompleted(state.snapshots.get(sourceSnapshot))) return waits

    const reason = image === undefined ? 'a snapshot of the source' : `image "${image}"`
    const snapshotOperation = state.runningOperation('SnapshotCreate', `snapshot/${sourceSnapshot}`)
    return [
      { reason, expectedMs: copyTimeMs(sizeBytes) },
      ...waits,
      ...waitsOfChild(snapshotOperation),
    ]
  },
  onNodeLost: { Copying: continueWithoutNode },
}

/**
 * Finishes a clone once all its data replicas are Ready, and deletes its temporary snapshot.
 * Returns the volume and the success message, or undefined until then.
 */
function finishWhenCopied(draft: Draft, volume: Volume): StepResult<Volume> {
  if (!isCloneComplete(volume)) return undefined

  const snapshot = draft.state.snapshots.get(volume.spec.sourceSnapshot)
  if (snapshot) dropSnapshots(draft, snapshot)
  return [volume, `copied ${formatSize(volume.spec.sizeBytes)}`]
}

/**
 * Fails a clone whose source snapshot is gone, and deletes the new volume. Returns the volume and
 * the failure message, or undefined if the operation continues.
 */
function failIfSourceMissing(
  draft: Draft,
  volume: Volume,
  operation: Operation,
): StepResult<Volume> {
  const { image, sourceSnapshot } = volume.spec
  const snapshot = draft.state.snapshots.get(sourceSnapshot)
  if (snapshot && snapshot.status.phase !== 'Deleting') return undefined

  // A volume from an image starts without a snapshot, so take the next step toward creating it.
  if (image !== undefined) {
    if (!snapshot) {
      recordProgress(draft, operation.meta.name, {
        message: prepareImageSource(draft, volume, image),
      })
    }

    return undefined
  }

  // Never delete the disk of a VM. If the VM is being cloned, that operation deletes both.
  if (draft.state.nodeIndex.vmsOf(volume.meta.name).size > 0) return undefined

  markDeleting(draft, volume)
  return [volume, 'the snapshot for the clone could not be taken']
}

/** The state machine of a snapshot restore. It ends when every data replica is Ready. */
export const snapshotRestore: OperationType<Volume, 'Copying'> = {
  ...VOLUME_OPERATION_SUBJECT,
  kind: 'SnapshotRestore',
  stageOf: () => 'Copying',
  stages: { Copying: { Succeeded: finishWhenRestored, Cancelled: cancelCopy } },
  claims: (volume) => [
    volumeClaim(
      volume,
      'populating',
      `it is still being restored from ${volume.spec.sourceSnapshot}`,
    ),
    sourceSnapshotClaim(volume),
  ],
  waitingFor: replicaWaits,
  onNodeLost: { Copying: continueWithoutNode },
}

/**
 * Handles the loss of a node during a clone or restore. The other replicas finish the copy if they
 * can get the data, and healing adds the missing replica later. Otherwise, the operation waits for
 * an offline node, or fails for a deleted one.
 */
function continueWithoutNode(
  draft: Draft,
  volume: Volume,
  { cause, message, node }: NodeLoss,
): Reaction<Volume> {
  if (cause === 'deleted') {
    // Either the copy has produced no data yet, or a surviving replica already has that data.
    const hasSource =
      !volume.status.initialized ||
      dataReplicas(volume).some((replica) => replica.node !== node && hasSynced(replica))

    // The caller removes the deleted node's replica afterwards, so the volume is unchanged here.
    return hasSource
      ? { action: 'continue', record: volume }
      : { action: 'fail', record: volume, message }
  }

  const lost = findReplica(volume, node)
  // The new volume has no replica there. Only the source's snapshot needs the node, and the
  // snapshot's operation has its own timeout.
  if (!lost || lost.phase === 'Deleting') return { action: 'wait' }

  const wait = waitToRetire(draft.state, volume, lost)
  return wait
    ? { action: 'wait', wait }
    : { action: 'continue', record: retireReplica(draft, volume, lost) }
}

function finishWhenRestored(_: Draft, volume: Volume): StepResult<Volume> {
  if (!isCloneComplete(volume)) return undefined
  return [volume, `restored ${formatSize(volume.status.actualSizeBytes)}`]
}

/** Whether all initial data of the volume is copied. */
export function isCloneComplete(volume: Volume): boolean {
  const copies = dataReplicas(volume)
  return copies.length > 0 && copies.every(({ phase }) => phase === 'Ready')
}

/** Cancels a copy by deleting its new volume. Raises FAILED_PRECONDITION if that is in use. */
function cancelCopy(draft: Draft, volume: Volume): StepResult<Volume> {
  refuseInUse(draft.state, volume.meta.name)
  refuseAttached(draft.state, volume)
  markDeleting(draft, volume)

  // `markDeleting` has stored the volume. Returning the old record leaves nothing more to store.
  return [volume]
}

/** What a restore does when placement finds no node for another replica. */
interface Fallbacks {
  /** More pools that have the snapshot, such as those on cordoned or offline nodes. */
  readonly fallbackPools?: readonly PoolLocation[]
  /** The request named no replica count, so healing may add the missing replicas later. */
  readonly allowsFewerReplicas?: boolean
  /** A single replica uses DRBD too. */
  readonly keepsDrbd?: boolean
}

/**
 * Creates a cloned or restored volume, with replicas in the pools that have its snapshot
 * (`sources`). Each of those pools must have space for the volume. Any further replicas are
 * placed normally, and get their data by a DRBD sync.
 */
export function createInSourcePools(
  draft: Draft,
  sources: readonly PoolLocation[],
  { meta, spec, ...choice }: Omit<VolumeRecord, 'status'>,
  { allowsFewerReplicas = false, fallbackPools = [], keepsDrbd = false }: Fallbacks = {},
): void {
  const { state } = draft

  // Choose the source pools, and check that each can hold a replica.
  const needsEncryption = requiresEncryption(state, spec)
  const isProtected = ({ node, pool }: PoolLocation): boolean =>
    !needsEncryption || state.pools.get(poolId(node, pool))?.spec.encryption !== undefined

  // The copy of a volume with mixed sector sizes gets only one of them.
  const sectorBytes = smallestSectorBytes(state, sources.filter(isProtected))
  const isAllowed = (place: PoolLocation): boolean =>
    isProtected(place) && matchesSectors(state, place, sectorBytes)

  const sourcePools = sources.filter(isAllowed).slice(0, spec.replicas)
  if (needsEncryption && sourcePools.length === 0) {
    refusePrecondition(
      `${spec.encrypted ? 'the copy' : `class "${spec.storageClass}"`} requires encryption, but the source is in an unencrypted pool`,
      'a copy starts in the pool of its source; move the source to an encrypted pool first',
    )
  }

  for (const source of sourcePools) requirePoolCapacity(state, source, spec.sizeBytes)

  const isReplicated = spec.replicas > 1 || keepsDrbd || alwaysUsesDrbd(state, spec)
  if (isReplicated) {
    for (const { node } of sourcePools) requireReplication(state, node, meta.name)
  }

  // Build a replica in each source pool, then place the remaining replicas one by one.
  const status = { phase: 'Pending' as const, conditions: [], actualSizeBytes: 0 }

  let replicas: readonly Replica[] = newReplicas(state, sourcePools, isReplicated)
  while (replicas.length < spec.replicas) {
    const volume = { meta, spec, status: { ...status, replicas } }
    const place = placeFurtherReplica(draft, volume, {
      allowsFewerReplicas,
      fallbackPools: fallbackPools.filter(isAllowed),
    })

    // Only with `allowsFewerReplicas`. Healing adds the missing replicas later.
    if (!place) break

    replicas = withNewDataReplica(state, replicas, place).replicas
  }

  // The initial sync must start from a replica whose pool has the snapshot.
  replicas = withSnapshotHoldersFirst(replicas, state.snapshots.get(spec.sourceSnapshot))

  putVolume(draft, { meta, spec, ...choice, status: { ...status, replicas } })
  for (const { node } of replicas) draft.touchNode(node)
}

/**
 * Chooses the pool for one more replica of a cloned or restored volume. If normal placement finds
 * none, uses one of the `fallbackPools`. Without that, raises RESOURCE_EXHAUSTED, or returns
 * undefined if `allowsFewerReplicas` is set.
 */
function placeFurtherReplica(
  { stamp, state }: Draft,
  volume: Volume,
  { allowsFewerReplicas, fallbackPools = [] }: Fallbacks,
): PoolLocation | undefined {
  try {
    const anywhere = { node: '', pool: '', stamp, volume: volume.meta.name }
    return placeAddedReplica(state, volume, anywhere).place
  } catch (error) {
    if (!isCode(error, 'RESOURCE_EXHAUSTED')) throw error

    const place = fallbackPools.find(({ node }) => !findReplica(volume, node))
    if (!place && allowsFewerReplicas) return undefined
    if (!place) throw error

    requirePoolCapacity(state, place, volume.spec.sizeBytes)
    return place
  }
}

/**
 * Raises FAILED_PRECONDITION if the node with the source data of the new volume `name` cannot run
 * DRBD. That is possible if the source volume is unreplicated.
 */
function requireReplication(state: StateView, node: string, name: string): void {
  const noPeers: readonly Replica[] = []
  const problem = whyReplicationIncompatible(state, noPeers, node)
  if (problem === undefined) return

  refusePrecondition(
    `volume "${name}" cannot be replicated: its source data is on ${node}, and ${problem}`,
  )
}
