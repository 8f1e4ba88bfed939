/** Offline storage migration: copies an unused volume to another one that this node can write. */
import type { DriverModule } from '../../reconcile/index.ts'
import { createCopyDriver } from './driver.ts'

export { copyDevice, requireEqualSize } from './device.ts'
export { createSparseWriter, type SparseWriter } from './sparse-writer.ts'

/** The kind "volumeCopy". Simulated nodes have no data, so their copies end at once. */
export const volumeCopyModule: DriverModule = {
  real: () => createCopyDriver,
  simulated: () => () => ({
    mode: 'Batch',
    name: 'volume copies',
    kinds: ['volumeCopy'],
    capabilities: () => ['volumeCopy'],
    report: ({ intent }) => ({
      phase: intent === 'Absent' ? 'Absent' : 'Ready',
      message: '',
      status: {},
    }),
  }),
}
