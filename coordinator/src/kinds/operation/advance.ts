/**
 * Operations go on, are cancelled, and fail with a host, all in one place; how, says the life of
 * each kind. Most steps are due when a host has reported, and are taken with the report. Some
 * concern so much that each is a decision of its own, so that a report stays small whatever it
 * completes.
 */

import type { ObservedState, OperationKind, Volume } from '@keelson/shared/model'
import {
  type AnyOperationType,
  endOperation,
  runningOperation,
  takeStep,
} from '../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../state/index.ts'
import { backupRestore } from '../backup/restore-steps.ts'
import { backupCreate } from '../backup/upload.ts'
import { backupVerify } from '../backup/verify.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { found } from '../common/lookup.ts'
import { forbid } from '../common/refuse.ts'
import { rebalancing } from '../rebalance/life.ts'
import { replicaAdd } from '../replica/add.ts'
import { volumeMove } from '../replica/move.ts'
import { volumeVerify } from '../replica/verify.ts'
import { momentOperation, snapshotCreate } from '../snapshot/moment.ts'
import { volumeRollback } from '../snapshot/rollback.ts'
import { machineMove } from '../vm/move.ts'
import { vmClone } from '../vm-snapshot/clone.ts'
import { vmRollback } from '../vm-snapshot/rollback.ts'
import { snapshotRestore, volumeClone } from '../volume/copy.ts'
import { volumeResize } from '../volume/resize.ts'

/** How each kind of operation goes on and ends. */
export const LIVES: Readonly<Record<OperationKind, AnyOperationType>> = {
  SnapshotCreate: snapshotCreate,
  SnapshotRestore: snapshotRestore,
  VolumeResize: volumeResize,
  VolumeMove: volumeMove,
  VolumeVerify: volumeVerify,
  VolumeRollback: volumeRollback,
  VolumeClone: volumeClone,
  ReplicaAdd: replicaAdd,
  Rebalance: rebalancing,
  NodeDrain: rebalancing,
  PoolDrain: rebalancing,
  VirtualMachineMove: machineMove,
  BackupCreate: backupCreate,
  BackupVerify: backupVerify,
  BackupRestore: backupRestore,
  VirtualMachineRollback: vmRollback,
  VirtualMachineClone: vmClone,
}

/** Takes the next step of an operation; asking for one that is not due writes nothing. */
export function decideAdvanceOperation(
  state: StateView,
  { name, stamp }: CommandOf<'AdvanceOperation'>,
): Decision {
  const draft = createDraft(state, stamp)
  const operation = state.operations.get(name)
  if (operation?.phase !== 'Running') return draft.decision({ name })
  const life = LIVES[operation.kind]
  const record = life.find(draft, operation)
  if (!record) return draft.decision({ name })
  const next = takeStep(draft, life, operation, record)
  if (next !== record) life.put(draft, next)
  const current = draft.get('operation', name)
  if (current?.phase === 'Running') life.advance?.(draft, next, current)
  return draft.decision({ name })
}

/** Undoes a running operation, or says why it is past undoing. */
export function decideCancelOperation(
  state: StateView,
  { name, stamp }: CommandOf<'CancelOperation'>,
): Decision {
  const operation = found(state.operations.get(name), 'operation', name)
  if (operation.phase !== 'Running') forbid(`operation "${name}" has ended: ${operation.phase}`)
  const draft = createDraft(state, stamp)
  const life = LIVES[operation.kind]
  const record = life.find(draft, operation)
  if (record) {
    const undone = life.stages[life.stageOf(record)]?.Cancelled?.(draft, record, operation)
    if (!undone)
      forbid(
        life.whyNotCancellable?.(record, operation) ??
          `the operation on ${operation.subject} can no longer be cancelled`,
      )
    if (undone[0] !== record) life.put(draft, undone[0])
  }
  endOperation(draft, operation, 'Cancelled', `cancelled by ${stamp.actor}`)
  return draft.decision({ name })
}

/** Ends what runs on a volume and cannot do without a host that is lost. */
export function failWithHost(draft: Draft, volume: Volume, node: string): void {
  for (const { kind, needs } of Object.values(LIVES)) {
    const operation = runningOperation(draft, kind, `volume/${volume.meta.name}`)
    if (operation && needs?.(volume, node))
      endOperation(draft, operation, 'Failed', `${node} is lost`)
  }
}

/** Every running operation but those with a plan: these have a controller of their own. */
export function steppedOperations(state: StateView): string[] {
  return [...state.operations.values()]
    .filter(({ kind, phase }) => phase === 'Running' && LIVES[kind] !== rebalancing)
    .map(({ meta }) => meta.name)
}

/** Those that may go on now that a host has reported this. */
export function operationsAfter(state: StateView, observed: ObservedState): readonly string[] {
  const names = new Set<string | undefined>()
  for (const { uid } of [...(observed.holds ?? []), ...observed.snapshots])
    names.add(momentOperation(state, uid))
  for (const { volumeUid } of observed.replicas) {
    const subject = `volume/${state.hosts.volumeByUid(volumeUid)}`
    for (const kind of ['VolumeClone', 'VolumeRollback'] as const)
      names.add(state.runningOperation(kind, subject)?.meta.name)
  }
  return [...names].flatMap((name) => name ?? [])
}
