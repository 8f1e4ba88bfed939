/**
 * Runs a node's backup and restore jobs. The changed ranges of snapshots are stored in restic as
 * chains of qcow2 images (layers).
 */
import { join } from 'node:path'
import type { DriverModule } from '../../reconcile/index.ts'
import { createBackupDriver } from './driver.ts'
import { simulateBackups } from './simulated.ts'

export { createBackupDriver }

/** The driver module for the item kind "backupJob". */
export const backupModule: DriverModule = {
  real: (node) => (context) =>
    createBackupDriver(join(node.dataDirectory, 'backups'), node.pollStateFiles, context),
  simulated: () => simulateBackups,
}
