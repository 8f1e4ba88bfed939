/**
 * Runs a node's backup and restore jobs. The changed ranges of snapshots are stored in restic as
 * chains of qcow2 images (layers).
 */
import { join } from 'node:path'
import { ownCommand } from '../../processes/index.ts'
import type { DriverModule } from '../../reconcile/index.ts'
import { createBackupDriver } from './driver.ts'
import { simulateBackups } from './simulated.ts'

export { serveReaderRequest } from './reader/index.ts'
export { createBackupDriver }

/** The driver module for the item kind "backupJob". */
export const backupModule: DriverModule = {
  real: ({ dataDirectory, pollStateFiles }) => {
    const directory = join(dataDirectory, 'backups')
    const deps = { directory, pollStateFiles, agentCommand: ownCommand() }
    return (context) => createBackupDriver(deps, context)
  },
  simulated: () => simulateBackups,
}
