/**
 * Lists the types of long-running operations, names the resource that one acts on, and marks one as
 * finished.
 */
import { assert } from '../errors/index.ts'
import type { Operation, OperationKind, OperationPhase } from '../gen/model/index.ts'

/** How an operation ends. */
export type OperationEnd = Exclude<OperationPhase, 'Running'>

/** The operation kinds; operations that end together are reported in this order. */
export const OPERATION_KINDS = Object.keys({
  SnapshotCreate: 0,
  VolumeResize: 0,
  SnapshotRestore: 0,
  VolumeClone: 0,
  ReplicaAdd: 0,
  VolumeVerify: 0,
  VolumeMove: 0,
  VolumeMigration: 0,
  VolumeRollback: 0,
  Rebalance: 0,
  NodeDrain: 0,
  PoolDrain: 0,
  VirtualMachineMove: 0,
  BackupCreate: 0,
  BackupVerify: 0,
  BackupRestore: 0,
  BackupBrowse: 0,
  VirtualMachineRollback: 0,
  VirtualMachineClone: 0,
  VirtualMachineImport: 0,
  VirtualMachineReinstall: 0,
  VirtualMachineRescue: 0,
  VolumeExport: 0,
  DiskWipe: 0,
  TenantDelete: 0,
} satisfies Record<OperationKind, 0>) as readonly OperationKind[]

/** Name of what an operation is about. */
export function subjectName({ subject }: Pick<Operation, 'subject'>): string {
  return subject.slice(subject.indexOf('/') + 1)
}

/** The operation in its final phase; one that has ended is a programmer error. */
export function finishOperation(
  operation: Operation,
  phase: OperationEnd,
  message: string,
  now: number,
): Operation {
  const { meta, phase: before } = operation
  assert(before === 'Running', `operation ${meta.name}: ${before} → ${phase}`)
  const progressPercent = phase === 'Succeeded' ? 100 : operation.progressPercent
  const { waiting: _, ...rest } = operation
  return { ...rest, phase, message, progressPercent, finishedAt: now }
}
