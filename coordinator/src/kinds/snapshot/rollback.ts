/**
 * A volume returns to a snapshot of it, in the same places and with the same numbers. Its new
 * content has a uid of its own. Only by that do hosts tell old from new: it gives replicas their
 * names on disk and their secret, so that one that comes back late can neither be taken for the new
 * one nor join it.
 */

import {
  contentUidOf,
  formatSize,
  hasSnapshotCopy,
  isBeingEmptied,
  isDiskful,
  type Replica,
  type Snapshot,
  snapshotCopies,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import {
  elsewhere,
  type OperationType,
  type StepResult,
  startOperation,
  uidToMake,
} from '../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../state/index.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { findSnapshot, findVolume, found, stillDeleting } from '../common/lookup.ts'
import { forbid } from '../common/refuse.ts'
import { recordRequest, retriedRollback } from '../common/request-id.ts'
import { refuseDuringMove, refuseDuringSnapshot } from '../replica/busy.ts'
import { withSnapshotHoldersFirst } from '../replica/numbers.ts'
import { copiesOf } from '../replica/stable.ts'
import {
  ON_VOLUME,
  putVolume,
  touchHosts,
  withActualSize,
  withLeaving,
  withStatus,
} from '../replica/volume.ts'
import { renewGenerationIds } from '../vm/generation-id.ts'

/** Begins to return a volume to a snapshot; what was written since is lost. */
export function decideRollbackSnapshot(
  state: StateView,
  command: CommandOf<'RollbackSnapshot'>,
): Decision {
  const { requestId = '', snapshot: name, stamp } = command
  const snapshot = findSnapshot(state, name)
  const volume = findVolume(state, snapshot.spec.volume)
  const draft = createDraft(state, stamp)
  const subject = `volume/${volume.meta.name}`
  const retried = retriedRollback(state, subject, requestId, snapshot)
  if (retried) return draft.decision({ name: volume.meta.name, operation: retried })
  const { rollback } = volume.status
  if (requestId === '' && rollback?.snapshot === name)
    return draft.decision({ name: volume.meta.name, operation: rollback.operation })
  refuseRollback(state, volume, snapshot)
  const message = `rolling back to ${name}, taken ${new Date(snapshot.meta.createdAt).toISOString()}`
  const operation = startOperation(draft, 'VolumeRollback', subject, message)
  recordRequest(draft, operation, requestId, snapshot)
  const leaving = { snapshot: name, operation, leavingUid: contentUidOf(volume) }
  putVolume(
    draft,
    withStatus(
      withLeaving(volume, () => true),
      { rollback: leaving },
    ),
  )
  touchHosts(draft, volume)
  renewGenerationIds(draft, volume.meta.name)
  draft.event('Normal', 'VolumeRollback', subject, message)
  return draft.decision({ name: volume.meta.name, operation })
}

/** Every host lets go of its replica; when the last one has, all are made anew of the snapshot. */
export const volumeRollback: OperationType<Volume, 'Emptying' | 'Making'> = {
  ...ON_VOLUME,
  kind: 'VolumeRollback',
  stageOf: (volume) => (isBeingEmptied(volume) ? 'Emptying' : 'Making'),
  stages: { Emptying: { Making: elsewhere }, Making: { Succeeded: isMade } },
  whyNotCancellable: (_, { message, subject }) =>
    `${subject} is ${message}; this can no longer be cancelled`,
}

/** FAILED_PRECONDITION unless the volume can be rolled back, once `stopping` has released it. */
export function refuseRollback(
  state: StateView,
  volume: Volume,
  snapshot: Snapshot,
  stopping?: VirtualMachine,
): void {
  const { meta, spec, status } = volume
  const refuse = (problem: string, ...details: string[]) =>
    forbid(
      `cannot roll back volume "${meta.name}" to snapshot "${snapshot.meta.name}": ${problem}`,
      ...details,
    )
  if (meta.deletionRequestedAt !== undefined) stillDeleting('volume', meta.name)
  if (status.rollback) refuse(`it is already rolling back to "${status.rollback.snapshot}"`)
  if (snapshot.status.phase !== 'Ready') refuse(`the snapshot is ${snapshot.status.phase}`)
  refuseDuringMove(volume, 'cannot be rolled back')
  refuseDuringSnapshot(state, meta.name)
  const user = hostInUse(volume)
  const released = stopping?.status.node || stopping?.status.lastNode
  if (user !== undefined && user !== released)
    refuse(`it is in use on ${user}`, `detach it from ${user} first`)
  const machine = [...state.hosts.machinesOf(meta.name)]
    .filter((name) => name !== stopping?.meta.name)
    .sort()
    .find((name) => state.virtualMachines.get(name)?.spec.runPolicy !== 'Halted')
  if (machine !== undefined) refuse(`VM "${machine}" uses it`, 'stop the VM first')
  if (status.verification && status.verification.finishedAt === undefined)
    refuse('its replicas are being verified', 'wait for the verification, or cancel it')
  if (status.actualSizeBytes !== spec.sizeBytes)
    refuse(`it is growing to ${formatSize(spec.sizeBytes)}`, 'wait for the resize to finish')
  const offline = status.replicas.find(
    ({ node }) => state.nodes.get(node)?.status.phase !== 'Online',
  )
  if (offline) refuse(`its replica on node ${offline.node} is offline`)
  const leaving = status.replicas.find((one) => isDiskful(one) && one.phase === 'Deleting')
  if (leaving) refuse(`its replica on ${leaving.node} is still being deleted`, 'try again then')
  if (copiesOf(volume).some((replica) => hasSnapshotCopy(snapshot, replica))) return
  const holder = snapshotCopies(snapshot)[0]?.node
  refuse(
    `the snapshot is on ${holder}, but not in the pool of any replica`,
    `transfer it first: keelson volume move ${meta.name} --from ${holder}`,
    'or restore it to a new volume',
  )
}

/** A host where the volume is used, or was and has not let go of it yet. */
export function hostInUse({ status }: Volume): string | undefined {
  const primary = status.replicas.find(({ replication }) => replication?.role === 'Primary')
  return status.attachments?.[0]?.node ?? primary?.node
}

/**
 * After a host has let go of its replica; the last one begins the new content. One that only used
 * the data of others, or has lost its own with its pool, was leaving anyway and is not made again.
 */
export function emptyReplica(draft: Draft, volume: Volume, node: string): void {
  const replicas = volume.status.replicas.flatMap((one) => {
    if (one.node !== node) return one
    return one.role === 'Diskless' ? [] : anew(one)
  })
  const next = withStatus(volume, { replicas })
  draft.touchNode(node)
  if (replicas.some(({ phase }) => phase === 'Deleting')) putVolume(draft, next)
  else beginAnew(draft, next)
}

/** Every host has let go: all replicas are made of the snapshot. */
export function beginAnew(draft: Draft, volume: Volume): void {
  const { operation: name = '', snapshot = '' } = volume.status.rollback ?? {}
  const contentUid = uidToMake(found(draft.get('operation', name), 'operation', name))
  const past = { initialized: undefined, verification: undefined, discardingNode: undefined }
  const replicas = withSnapshotHoldersFirst(volume.status.replicas, draft.get('snapshot', snapshot))
  putVolume(draft, withStatus(volume, { ...past, contentUid, replicas }))
  touchHosts(draft, volume)
}

/** The replica as it was before it was made. */
function anew({ drbdMinor, drbdNodeId, drbdPort, node, pool, role }: Replica): Replica {
  return {
    node,
    pool,
    role,
    phase: 'Pending',
    devicePath: '',
    kernelDevice: '',
    message: '',
    allocatedBytes: 0,
    sizeBytes: 0,
    ...(drbdNodeId !== undefined && { drbdNodeId }),
    ...(drbdMinor !== undefined && { drbdMinor }),
    ...(drbdPort !== undefined && { drbdPort }),
  }
}

function isMade(draft: Draft, volume: Volume): StepResult<Volume> {
  const copies = copiesOf(volume)
  if (copies.length === 0 || !copies.every(({ phase }) => phase === 'Ready')) return undefined
  touchHosts(draft, volume)
  const { snapshot } = volume.status.rollback ?? {}
  const next = withStatus(withActualSize(volume), { rollback: undefined })
  return [next, `rolled back to ${snapshot}`]
}
