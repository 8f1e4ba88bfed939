/** VM imports: chunks that a client sends through the coordinator are written to new volumes. */
import type { DriverModule } from '../../reconcile/index.ts'
import { createImportDriver } from './driver.ts'

/** The kind "volumeImport". Simulated nodes store no data. */
export const volumeImportModule: DriverModule = {
  real: (node) => (context) => createImportDriver(node.pollImport, context),
}
