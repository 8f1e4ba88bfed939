// Made of keelson/v1/operation.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** What an operation does. */
export type OperationKind = 'SnapshotCreate' | 'SnapshotRestore' | 'VolumeResize' | 'VolumeMove' | 'Rebalance' | 'ReplicaAdd' | 'VolumeVerify' | 'VolumeRollback' | 'VolumeClone' | 'NodeDrain' | 'PoolDrain' | 'VirtualMachineMove' | 'BackupCreate' | 'BackupVerify' | 'BackupRestore' | 'VirtualMachineRollback' | 'VirtualMachineClone'

/** Lifecycle phase of an operation. */
export type OperationPhase = 'Running' | 'Succeeded' | 'Failed' | 'Cancelled'

/** A long-running operation on one resource. The last 1000 finished ones are kept. */
export interface Operation {
  /** Identity; names are made by the coordinator. */
  readonly meta: ObjectMeta
  /** Operation type. */
  readonly kind: OperationKind
  /** Affected resource, such as "volume/data". */
  readonly subject: string
  /** Lifecycle phase of the operation. */
  readonly phase: OperationPhase
  /** Progress in percent; 100 on success. */
  readonly progressPercent: number
  /** Progress or result message. */
  readonly message: string
  /** When it ended; absent while running. */
  readonly finishedAt?: number
}
