// Made of keelson/v1/operation.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** What an operation does. */
export type OperationKind = 'SnapshotCreate' | 'SnapshotRestore' | 'VolumeResize' | 'VolumeMove' | 'Rebalance' | 'ReplicaAdd' | 'VolumeVerify' | 'VolumeRollback' | 'VolumeClone' | 'NodeDrain' | 'PoolDrain' | 'VirtualMachineMove' | 'VolumeMigration' | 'BackupCreate' | 'BackupVerify' | 'BackupRestore' | 'BackupBrowse' | 'VirtualMachineRollback' | 'VirtualMachineClone' | 'VirtualMachineReinstall' | 'VirtualMachineRescue' | 'VolumeExport' | 'DiskWipe' | 'TenantDelete' | 'VirtualMachineImport'

/** Lifecycle phase of an operation. */
export type OperationPhase = 'Running' | 'Succeeded' | 'Failed' | 'Cancelled'

/** What an operation is waiting for. */
export interface OperationWait {
  /** Completes "waiting for", such as "node n2, which is offline". */
  readonly reason: string
  /** Node that has to act; empty if there is none. */
  readonly node: string
  /** When the wait began, or the operation last made progress. */
  readonly since: number
  /** A safe way to end the wait; empty while no action is needed. */
  readonly remedy: string
  /** Whether the wait has taken longer than expected. The cluster status then lists a problem. */
  readonly stalled: boolean
}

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
  /** What a running operation is waiting for. Absent in its first seconds and after it has ended. */
  readonly waiting?: OperationWait
  /** "user/NAME", "controller/NAME" or "node/NAME". Absent if it was started before release 0.5.0. */
  readonly startedBy?: string
}
