/** Starts a storage migration, or changes a volume in place if its replicas can stay. */

import { KeelsonError } from '@keelson/shared/errors'
import type { Replica } from '@keelson/shared/model'
import {
  isImageCopy,
  migrationNames,
  sameData,
  type Volume,
  type VolumeSpec,
} from '@keelson/shared/model'
import { preemptOperations, requireNoConflict, startOperation } from '../../../operations/index.ts'
import { brokenVolumeRules } from '../../../placement/index.ts'
import {
  createDraft,
  createTrialState,
  type Draft,
  dataReplicas,
  isReplicated,
  type StateView,
} from '../../../state/index.ts'
import { type CommandOf, type Decision, findVolume } from '../../common/index.ts'
import { newMeta } from '../../common/lookup.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { addReplica } from '../replica/add.ts'
import { alwaysUsesDrbd, describeReplicaLocations } from '../replica/allocation.ts'
import { isEncryptedAtRest } from '../replica/encryption.ts'
import { describeReplicaPhases, requireInitialized } from '../replica/preconditions.ts'
import { withStatus } from '../replica/status.ts'
import { putVolume, requireAvailable, touchNodes, volumeSubject } from '../replica/volume-record.ts'
import { type Copier, findCopier, requireEqualSizes, requireReachable } from './checks.ts'
import { describeLeftSnapshots } from './snapshots.ts'
import { type CopySpace, planCopySpace, withExpectedBytes } from './space.ts'
import { explainStaging, planStagingReplica } from './staging.ts'
import { type MigrationRequest, placeTarget, targetSpec } from './target.ts'

/** A storage migration that has passed its checks. */
export interface MigrationPlan extends Copier {
  /** The volume with its new spec and replicas. */
  readonly migrated: Volume
  readonly staging: Replica | undefined
  readonly space: CopySpace
}

/** Starts a storage migration. The outcome's notes describe the change, then its side effects. */
export function decideMigrateVolume(
  state: StateView,
  command: CommandOf<'MigrateVolume'>,
): Decision {
  const { dryRun, leaveSnapshots, nodes = [], stamp, volume: name } = command
  const volume = findVolume(state, name)
  if (isImageCopy(name)) refuseVolume(volume, 'is a cached image; delete it instead')

  requireAvailable(state, volume, 'move-replica', 'cannot be migrated')

  const spec = targetSpec(state, volume, command)
  if (canKeepReplicas(state, volume, spec, nodes)) {
    return changeInPlace(state, volume, spec, command)
  }

  // The data has to be copied. Refuse if the volume's node reports that it cannot go offline.
  const { busy: whyBusy } = command
  if (whyBusy) throw new KeelsonError('FAILED_PRECONDITION', whyBusy, { reason: 'in-use' })

  const plan = planMigration(state, volume, spec, command)
  const { migrated, vm } = plan
  if (vm !== undefined) {
    requireNoConflict(state, `vm/${vm}`, 'migrate', 'cannot have a disk migrated')
  }

  requireReachable(state, migrated)

  // A dry run only lists the snapshots that would be left behind, and needs no consent.
  const snapshotNotes = describeLeftSnapshots(state, migrated)
  if (snapshotNotes.length > 0 && !leaveSnapshots && !dryRun) {
    refuseVolume(
      volume,
      'has snapshots that cannot move with it',
      ...snapshotNotes,
      'to accept this, add --leave-snapshots',
    )
  }

  const draft = createDraft(state, stamp)
  const operation = beginMigration(draft, volume, plan, command)
  const notes = [draft.get('operation', operation)!.message, ...snapshotNotes]
  if (plan.space.warning) notes.push(plan.space.warning)

  if (isEncryptedAtRest(state, volume) && !isEncryptedAtRest(state, migrated)) {
    notes.push('the volume will no longer be encrypted')
  }

  return draft.decision({ name, operation, notes })
}

/**
 * Whether the volume's existing replicas suit the new spec and cover the requested `nodes`, so that
 * it can be changed in place without a copy.
 */
function canKeepReplicas(
  state: StateView,
  volume: Volume,
  spec: VolumeSpec,
  nodes: readonly string[],
): boolean {
  const needsDrbd = spec.replicas > 1 || alwaysUsesDrbd(state, spec)
  const hasReplicaOn = (node: string): boolean =>
    dataReplicas(volume).some((replica) => replica.node === node)

  const filesystemOf = ({ storageClass }: VolumeSpec) =>
    state.classes.get(storageClass)?.spec.filesystem

  // Agents would create the new class's file system on a volume that has none.
  const wouldFormat = filesystemOf(spec) !== undefined && filesystemOf(volume.spec) === undefined
  return (
    (isReplicated(volume) || !needsDrbd) &&
    nodes.every(hasReplicaOn) &&
    !wouldFormat &&
    brokenVolumeRules(state, { ...volume, spec }).length === 0
  )
}

/**
 * Applies a spec that the existing replicas satisfy. If it needs more replicas, DRBD syncs the
 * first of them even while the volume is in use, and healing adds the rest.
 */
function changeInPlace(
  state: StateView,
  volume: Volume,
  spec: VolumeSpec,
  { stamp }: MigrationRequest,
): Decision {
  const { name, generation } = volume.meta
  const draft = createDraft(state, stamp)
  if (sameData(spec, volume.spec)) return draft.decision({ name, notes: ['nothing to change'] })

  const count = dataReplicas(volume).length
  if (spec.replicas < count) {
    refuseVolume(
      volume,
      `has ${count} replicas; choose which to remove`,
      `fix: keelson volume replica remove ${name} --node NODE`,
    )
  }

  if (spec.replicas > count) return addReplicaForSpec(state, volume, spec, stamp)

  putVolume(draft, { ...volume, meta: { ...volume.meta, generation: generation + 1 }, spec })
  touchNodes(draft, volume)

  const message = 'its replicas satisfy the new settings, so no data is copied'
  draft.event('Normal', 'VolumeUpdated', volumeSubject(volume), message)
  return draft.decision({ name, notes: [message] })
}

/** Applies a spec that asks for more replicas, and starts to add the first missing replica. */
function addReplicaForSpec(
  state: StateView,
  volume: Volume,
  spec: VolumeSpec,
  stamp: MigrationRequest['stamp'],
): Decision {
  const { name } = volume.meta
  const count = dataReplicas(volume).length

  // If only one replica is missing, leave it to `addReplica` to raise `spec.replicas`. Cancelling
  // the add then restores the old count.
  const isOnlyOneMissing = spec.replicas === count + 1
  const storedCount = isOnlyOneMissing ? count : spec.replicas

  // `addReplica` reads the volume from the state, so give it a scratch state with the new spec.
  const trial = createTrialState(state)
  trial.apply(
    [{ kind: 'volume', id: name, value: { ...volume, spec: { ...spec, replicas: storedCount } } }],
    state.revision,
  )

  const trialDraft = createDraft(trial, stamp)
  const anywhere = { volume: name, node: '', pool: '', stamp }
  const { operation } = addReplica(trialDraft, anywhere)
  const notes = [trialDraft.get('operation', operation)!.message]
  if (storedCount > count) notes.push('healing adds the remaining replicas afterwards')
  return trialDraft.decision({ name, operation, notes })
}

/**
 * Plans a storage migration to `spec`: the copying node, the new replicas and the space that they
 * need. Raises FAILED_PRECONDITION or RESOURCE_EXHAUSTED unless the volume can be copied now.
 */
export function planMigration(
  state: StateView,
  volume: Volume,
  spec: VolumeSpec,
  request: MigrationRequest,
): MigrationPlan {
  requireAvailable(state, volume, 'move-replica', 'cannot be migrated')
  requireInitialized(volume, 'cannot be migrated')

  const unready = volume.status.replicas.filter(
    ({ phase }) => phase !== 'Ready' && phase !== 'Deleting',
  )
  if (unready.length > 0) {
    refuseVolume(volume, `cannot be migrated: ${describeReplicaPhases(unready)}`)
  }

  // The copier is the node that copies the data and, for a live copy, the VM whose QEMU does so.
  const copier = findCopier(state, volume, request.nodes)
  const replicas = placeTarget(state, volume, spec, request, copier.node)
  requireEqualSizes(state, volume, replicas)

  const migrated = withStatus({ ...volume, spec }, { replicas, attachments: undefined })

  const extra = planStagingReplica(state, volume, migrated, copier.node)
  const ownSpace = planCopySpace(state, volume, migrated, copier)
  const space = extra
    ? explainStaging(volume, copier.node, () =>
        planCopySpace(
          state,
          volume,
          withStatus(migrated, { replicas: [...replicas, extra] }),
          copier,
        ),
      )
    : ownSpace

  const reserved = withExpectedBytes(replicas, space.neededBytes)
  const staging = extra && { ...extra, expectedBytes: space.neededBytes }
  return { ...copier, migrated: withStatus(migrated, { replicas: reserved }), space, staging }
}

/**
 * Starts a planned storage migration, and returns the operation's name. The new replicas are
 * created as a temporary volume, which tenants do not see.
 */
export function beginMigration(
  draft: Draft,
  volume: Volume,
  { migrated, space, staging, ...copier }: MigrationPlan,
  { bandwidthBytesPerSecond = 0 }: Pick<MigrationRequest, 'bandwidthBytesPerSecond'>,
): string {
  const { stamp, state } = draft
  const { spec, status } = migrated
  const { pool, sizeBytes, storageClass } = spec
  const replicas = status.replicas.concat(staging ?? [])
  const { storageName, temporaryVolume } = migrationNames(stamp.uid)
  const subject = volumeSubject(volume)

  const from = describeReplicaLocations(dataReplicas(volume))
  const to = describeReplicaLocations(dataReplicas(migrated))
  const message = `${copier.vm ? 'live' : 'offline'} copy from ${from} to ${to}`
  const operation = startOperation(draft, 'VolumeMigration', subject, message)

  putVolume(draft, {
    meta: newMeta(temporaryVolume, {}, stamp),
    spec: {
      sizeBytes,
      storageClass,
      pool,
      replicas: replicas.length,
      nodes: [],
      sourceSnapshot: '',
    },
    status: {
      phase: 'Pending',
      conditions: [],
      replicas,
      actualSizeBytes: 0,
      storageName,
      temporaryFor: volume.meta.name,
    },
  })
  touchNodes(draft, withStatus(migrated, { replicas }))

  // Record the migration on the original volume. `vmTargetNode` is empty unless the VM whose disk
  // is copied is itself migrating to another node.
  const vmTargetNode = state.virtualMachines.get(copier.vm ?? '')?.status.targetNode ?? ''
  putVolume(
    draft,
    withStatus(volume, {
      migration: {
        ...copier,
        operation,
        stage: 'Preparing',
        temporaryVolume,
        targetStorageName: storageName,
        spec,
        bandwidthBytesPerSecond,
        vmTargetNode,
        ...(staging && { isStaged: true }),
        ...(space.isSparse && { isSparse: true }),
        ...(space.limitBytes !== undefined && { limitBytes: space.limitBytes }),
      },
    }),
  )
  preemptOperations(draft, subject, 'move-replica', 'a storage migration')
  return operation
}
