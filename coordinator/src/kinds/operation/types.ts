/** The registry of operation types. A new kind of operation adds one line here. */

import { type OperationTypes, registerOperationTypes } from '../../operations/index.ts'
import { backupRestore } from '../backup/restore-steps.ts'
import { backupCreate } from '../backup/upload.ts'
import { backupVerify } from '../backup/verify.ts'
import { diskWipe } from '../disk/wipe.ts'
import { nodeDrain, poolDrain, rebalanceOperation } from '../rebalance/life.ts'
import { replicaAdd } from '../replica/add.ts'
import { volumeMove } from '../replica/move.ts'
import { volumeVerify } from '../replica/verify.ts'
import { snapshotCreate } from '../snapshot/moment.ts'
import { volumeRollback } from '../snapshot/rollback.ts'
import { vmMigration } from '../vm/move.ts'
import { vmClone } from '../vm-snapshot/clone.ts'
import { vmRollback } from '../vm-snapshot/rollback.ts'
import { snapshotRestore, volumeClone } from '../volume/copy.ts'
import { volumeResize } from '../volume/resize.ts'
import { volumeExportOperation } from '../volume-export/export.ts'

/** The implementation of each kind of operation. */
export const OPERATION_TYPES: OperationTypes = registerOperationTypes({
  SnapshotCreate: snapshotCreate,
  SnapshotRestore: snapshotRestore,
  VolumeResize: volumeResize,
  VolumeMove: volumeMove,
  VolumeVerify: volumeVerify,
  VolumeRollback: volumeRollback,
  VolumeClone: volumeClone,
  ReplicaAdd: replicaAdd,
  Rebalance: rebalanceOperation,
  NodeDrain: nodeDrain,
  PoolDrain: poolDrain,
  VirtualMachineMove: vmMigration,
  BackupCreate: backupCreate,
  BackupVerify: backupVerify,
  BackupRestore: backupRestore,
  VirtualMachineRollback: vmRollback,
  VirtualMachineClone: vmClone,
  VolumeExport: volumeExportOperation,
  DiskWipe: diskWipe,
})
