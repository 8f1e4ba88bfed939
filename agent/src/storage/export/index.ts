/** Volume exports: a snapshot is streamed to the coordinator as qcow2, without a local copy. */
import type { DriverModule } from '../../reconcile/index.ts'
import { createExportDriver } from './driver.ts'

/** The kind "volumeExport". Simulated nodes have no data to export. */
export const volumeExportModule: DriverModule = {
  real: (node) => (context) => createExportDriver(node.writeExport, context),
}
