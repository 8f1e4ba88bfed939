/**
 * Downloads and verifies VM disk images, and writes them to volumes. A node downloads an image when
 * one of its volumes needs it, and caches the file for a while, because another pool often needs it
 * next.
 */
import type { DriverModule } from '../../reconcile/index.ts'
import { createImageDriver } from './driver.ts'
import { simulateImages } from './simulated.ts'

export { SANDBOX_ID } from './sandbox.ts'
export { createImageDriver }

/** The driver module for the item kind "image". */
export const imageModule: DriverModule = {
  real: (node) => (context) => createImageDriver(node, context),
  simulated: () => simulateImages,
}
