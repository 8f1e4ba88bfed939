/** Creates and deletes volumes. */

import { formatSize, isHidden, type Volume } from '@keelson/shared/model'
import { endOperation, requireNoConflict, runningOperation } from '../../../operations/index.ts'
import { demandOfVolume, findVolumePlaces, volumeWarnings } from '../../../placement/index.ts'
import { createDraft, type Draft, defaultClassOf, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume, isRepeatedCreate, newMeta } from '../../common/lookup.ts'
import { refuseProtected } from '../../common/protection.ts'
import { notPlaceable } from '../../common/refuse.ts'
import { recordPlacementWarnings } from '../../common/warn.ts'
import { prepareVolumeFromImage, requireImage } from '../image-copy/index.ts'
import { alwaysReplicates, describeReplicaLocations, newReplicas } from '../replica/allocation.ts'
import { refuseAttached, refuseInUse, refuseWithSnapshots } from '../replica/busy.ts'
import {
  checkVolumeNames,
  completeVolumeSpec,
  putVolume,
  touchNodes,
  withReplicasDeleting,
  withStatus,
} from '../replica/volume-record.ts'
import { abortSnapshot } from '../snapshot/consistency-group.ts'

/** Places and creates a volume; the same name with the same parameters is the same volume. */
export function decideCreateVolume(state: StateView, command: CommandOf<'CreateVolume'>): Decision {
  const { name, labels, stamp } = command
  const spec = completeVolumeSpec(state, { ...command.spec, storageClass: classOf(state, command) })
  const meta = newMeta(name, labels, stamp, command)
  const existing = state.volumes.get(name)
  if (
    isRepeatedCreate('volume', existing && comparable(existing), comparable({ meta, spec }).spec)
  ) {
    return createDraft(state, stamp).decision({ name })
  }

  checkVolumeNames(state, spec)
  if (spec.image !== undefined) requireImage(state, spec.image, spec.sizeBytes)

  const demand = demandOfVolume({ meta, spec })
  const explain = command.dryRun === true
  const { places, tell, tieBreaker } = findVolumePlaces(state, meta, demand, { explain })
  if (places.length === 0) throw notPlaceable(tell())

  const draft = createDraft(state, stamp)
  const volume: Volume = {
    meta,
    spec: prepareVolumeFromImage(draft, { meta, spec }, places[0]!),
    status: {
      phase: 'Pending',
      conditions: [],
      replicas: newReplicas(state, places, tieBreaker, alwaysReplicates(state, spec)),
      actualSizeBytes: 0,
    },
  }

  putVolume(draft, volume)
  touchNodes(draft, volume)

  const where = `${formatSize(spec.sizeBytes)} placed on ${describeReplicaLocations(volume.status.replicas)}`
  draft.event('Normal', 'VolumeCreated', `volume/${name}`, where)

  const nodes = places.map(({ node }) => node)
  const warnings = volumeWarnings(state, name, demand, nodes)
  if (command.isUnreported && warnings.length === 0) return draft.decision({ name })
  return draft.decision({
    name,
    report: recordPlacementWarnings(draft, `volume/${name}`, tell(), warnings),
  })
}

/** With the fields that a spec may leave out, so that a comparison sees them. */
function comparable({ meta, spec }: Pick<Volume, 'meta' | 'spec'>) {
  const absent = {
    rules: undefined,
    replicaRules: undefined,
    tieBreakerMode: undefined,
    image: undefined,
  }

  // The snapshot through which an image was copied is not part of the request.
  const own = spec.image === undefined ? {} : { sourceSnapshot: '' }
  return { meta, spec: { tenant: meta.tenant ?? '', ...absent, ...spec, ...own } }
}

/** Marks a volume for deletion; its record goes when every node has let go of its replica. */
export function decideDeleteVolume(state: StateView, command: CommandOf<'DeleteVolume'>): Decision {
  const { name, stamp } = command
  const volume = findVolume(state, name)
  const draft = createDraft(state, stamp)
  if (volume.meta.deletionRequestedAt !== undefined) return draft.decision({ name })

  refuseProtected('volume', volume)
  refuseInUse(state, name)
  requireNoConflict(state, `volume/${name}`, 'delete', 'cannot be deleted')
  refuseAttached(state, volume)
  refuseWithSnapshots(state, name)
  markDeleting(draft, volume)
  draft.event('Normal', 'VolumeDeleting', `volume/${name}`, 'deletion requested')
  return draft.decision({ name })
}

/** Marks every replica of a volume Deleting and notifies its nodes; ends any move or rollback. */
export function markDeleting(draft: Draft, volume: Volume): void {
  for (const kind of ['VolumeMove', 'VolumeMigration', 'VolumeRollback'] as const) {
    const operation = runningOperation(draft, kind, `volume/${volume.meta.name}`)
    if (operation) endOperation(draft, operation, 'Failed', 'the volume is being deleted')
  }

  const temporary = draft.get('volume', volume.status.migration?.temporaryVolume ?? '')
  if (temporary) markDeleting(draft, temporary)

  // A clone is the only user of its source snapshot.
  const { sourceSnapshot } = volume.spec
  const source = isHidden(sourceSnapshot) && draft.get('snapshot', sourceSnapshot)
  if (source && source.meta.deletionRequestedAt === undefined) {
    abortSnapshot(draft, source, 'the clone was cancelled')
  }

  const idle = {
    attachments: undefined,
    migration: undefined,
    move: undefined,
    rollback: undefined,
  }

  const next = withStatus(
    withReplicasDeleting(volume, () => true),
    idle,
  )

  putVolume(draft, { ...next, meta: { ...volume.meta, deletionRequestedAt: draft.stamp.now } })
  touchNodes(draft, volume)
}

/** A claim gets exactly the class of its StorageClass, and a repeated create what it got before. */
function classOf(state: StateView, command: CommandOf<'CreateVolume'>): string {
  const { kubernetes, name, spec, tenant = '' } = command
  const hasNone = kubernetes || state.volumes.get(name)?.spec.storageClass === ''
  return spec.storageClass || (hasNone ? '' : defaultClassOf(state, tenant))
}
