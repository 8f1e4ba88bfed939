/** Creates and deletes volumes. */

import { formatSize, isHidden, type Volume } from '@keelson/shared/model'
import { endOperation, requireNoConflict, runningOperation } from '../../../operations/index.ts'
import { demandOfVolume, findVolumePlaces, volumeWarnings } from '../../../placement/index.ts'
import { createDraft, type Draft, replicaChoiceOf, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume, isRepeatedCreate, newMeta } from '../../common/lookup.ts'
import { refuseProtected } from '../../common/protection.ts'
import { notPlaceable } from '../../common/refuse.ts'
import { recordPlacementWarnings } from '../../common/warn.ts'
import { prepareVolumeFromImage, refuseReplacedImage, requireImage } from '../image-copy/index.ts'
import { alwaysUsesDrbd, describeReplicaLocations, newReplicas } from '../replica/allocation.ts'
import { refuseAttached, refuseInUse, refuseWithSnapshots } from '../replica/busy.ts'
import { withStatus } from '../replica/status.ts'
import {
  checkVolumeNames,
  completeVolumeSpec,
  putVolume,
  touchNodes,
  withReplicasDeleting,
} from '../replica/volume-record.ts'
import { abortSnapshot } from '../snapshot/consistency-group.ts'
import { withDefaultStorage } from './default-storage.ts'

/** Places and creates a volume. Repeating the request with the same parameters changes nothing. */
export function decideCreateVolume(state: StateView, command: CommandOf<'CreateVolume'>): Decision {
  const { name, labels, stamp } = command
  const meta = newMeta(name, labels, stamp, command)
  const existing = state.volumes.get(name)
  const owner = { ...meta, isClaim: command.kubernetes !== undefined }
  const defaulted = withDefaultStorage(state, owner, command.spec, existing?.spec)
  const spec = completeVolumeSpec(state, defaulted)
  const requestedSpec = comparable({ meta, spec }).spec
  if (isRepeatedCreate('volume', existing && comparable(existing), requestedSpec)) {
    refuseReplacedImage(state, 'volume', existing!, [name], stamp)
    return createDraft(state, stamp).decision({ name })
  }

  checkVolumeNames(state, spec)
  if (spec.image !== undefined) requireImage(state, spec.image, spec.sizeBytes)

  // Choose a node and pool for each replica.
  const demand = demandOfVolume({ meta, spec })
  const explain = command.dryRun === true
  const { places, buildReport } = findVolumePlaces(state, meta, demand, {
    explain,
    preferredNode: command.preferredNode,
  })
  if (places.length === 0) throw notPlaceable(buildReport())

  const draft = createDraft(state, stamp)
  const volume: Volume = {
    meta,
    ...replicaChoiceOf(defaulted),
    spec: prepareVolumeFromImage(draft, { meta, spec }, places[0]!),
    status: {
      phase: 'Pending',
      conditions: [],
      replicas: newReplicas(state, places, alwaysUsesDrbd(state, spec)),
      actualSizeBytes: 0,
    },
  }

  putVolume(draft, volume)
  touchNodes(draft, volume)

  const message = `${formatSize(spec.sizeBytes)} placed on ${describeReplicaLocations(volume.status.replicas)}`
  draft.event('Normal', 'VolumeCreated', `volume/${name}`, message)

  const nodes = places.map(({ node }) => node)
  const warnings = volumeWarnings(state, name, demand, nodes)
  const needsReport = !command.isUnreported || warnings.length > 0
  if (!needsReport) return draft.decision({ name })

  return draft.decision({
    name,
    report: recordPlacementWarnings(draft, `volume/${name}`, buildReport(), warnings),
  })
}

/**
 * Normalizes a volume for the check whether a create request repeats an earlier one. The spec gets
 * the tenant, and explicit keys for optional fields, so that these are compared too.
 */
function comparable({ meta, spec }: Pick<Volume, 'meta' | 'spec'>) {
  const optionalFields = {
    rules: undefined,
    replicaRules: undefined,
    image: undefined,
  }

  // The snapshot through which an image was copied is not part of the request.
  const withoutImageSnapshot = spec.image === undefined ? {} : { sourceSnapshot: '' }
  const ignored = { tieBreakerMode: undefined }
  return {
    meta,
    spec: {
      tenant: meta.tenant ?? '',
      ...optionalFields,
      ...spec,
      ...withoutImageSnapshot,
      ...ignored,
    },
  }
}

/** Marks a volume for deletion. Its record is removed when every node has deleted its replica. */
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

  // A running storage migration keeps its other set of replicas in a temporary volume.
  const temporary = draft.get('volume', volume.status.migration?.temporaryVolume ?? '')
  if (temporary) markDeleting(draft, temporary)

  // A hidden source snapshot was taken only to create this clone, so delete it too.
  const { sourceSnapshot } = volume.spec
  const source = isHidden(sourceSnapshot) && draft.get('snapshot', sourceSnapshot)
  if (source && source.meta.deletionRequestedAt === undefined) {
    abortSnapshot(draft, source, 'the clone was cancelled')
  }

  const everyReplica = () => true
  const deleting = withReplicasDeleting(volume, everyReplica)
  const next = withStatus(deleting, {
    attachments: undefined,
    migration: undefined,
    move: undefined,
    rollback: undefined,
  })

  putVolume(draft, { ...next, meta: { ...volume.meta, deletionRequestedAt: draft.stamp.now } })
  touchNodes(draft, volume)
}
