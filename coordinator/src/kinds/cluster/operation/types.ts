/** The registry of operation types. A new kind of operation adds one line here. */

import { type OperationTypes, registerOperationTypes } from '../../../operations/index.ts'
import { backupBrowse } from '../../backups/backup/browse.ts'
import { backupRestore } from '../../backups/backup/restore-steps.ts'
import { backupCreate } from '../../backups/backup/upload.ts'
import { backupVerify } from '../../backups/backup/verify.ts'
import { diskWipe } from '../../storage/disk/wipe.ts'
import { volumeMigration } from '../../storage/migration/operation.ts'
import { replicaAdd } from '../../storage/replica/add.ts'
import { volumeMove } from '../../storage/replica/move.ts'
import { volumeVerify } from '../../storage/replica/verify.ts'
import { snapshotCreate } from '../../storage/snapshot/consistency-group.ts'
import { volumeRollback } from '../../storage/snapshot/rollback.ts'
import { snapshotRestore, volumeClone } from '../../storage/volume/clone.ts'
import { volumeResize } from '../../storage/volume/resize.ts'
import { volumeExportOperation } from '../../storage/volume-export/export.ts'
import { vmReinstall, vmRescue } from '../../vms/boot-disk/operation.ts'
import { vmMigration } from '../../vms/vm/migration-operation.ts'
import { vmImportOperation } from '../../vms/vm-import/operation.ts'
import { vmRollback } from '../../vms/vm-rollback/operation.ts'
import { vmClone } from '../../vms/vm-snapshot/clone-operation.ts'
import { nodeDrain, poolDrain, rebalanceOperation } from '../rebalance/operation-type.ts'
import { tenantDelete } from '../tenant-deletion/operation.ts'

/** The implementation of each kind of operation. */
export const OPERATION_TYPES: OperationTypes = registerOperationTypes({
  SnapshotCreate: snapshotCreate,
  SnapshotRestore: snapshotRestore,
  VolumeResize: volumeResize,
  VolumeMove: volumeMove,
  VolumeMigration: volumeMigration,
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
  BackupBrowse: backupBrowse,
  BackupRestore: backupRestore,
  VirtualMachineRollback: vmRollback,
  VirtualMachineClone: vmClone,
  VirtualMachineImport: vmImportOperation,
  VirtualMachineReinstall: vmReinstall,
  VirtualMachineRescue: vmRescue,
  VolumeExport: volumeExportOperation,
  DiskWipe: diskWipe,
  TenantDelete: tenantDelete,
})
