/**
 * Images of disks that machines begin with. A host gets one when a volume there needs it, and keeps
 * the file for a while: the next volume is often for another of its pools.
 */
import type { DriverModule } from '../../reconcile/index.ts'
import { createImageDriver } from './driver.ts'
import { simulateImages } from './simulated.ts'

export { createImageDriver }

/** The kind "image". */
export const images: DriverModule = {
  real: (host) => (context) => createImageDriver(host, context),
  simulated: () => simulateImages,
}
