/**
 * The VM image driver of simulated nodes, which reports images as ready without downloading them.
 */
import { specField } from '@keelson/shared/node-items'
import type { BatchDriver } from '../../reconcile/index.ts'

/** The virtual size of every simulated image, unless its size limit is smaller. */
const SIZE_BYTES = 2 * 2 ** 30

/** Reports every image as verified and written at once. */
export function simulateImages(): BatchDriver<'image'> {
  return {
    mode: 'Batch',
    name: 'images',
    kinds: ['image'],
    capabilities: () => ['image'],
    report({ spec }) {
      const written = specField('image', spec, 'volumes')?.map(({ uid }) => uid)
      const sizeBytes = Math.min(SIZE_BYTES, specField('image', spec, 'maxSizeBytes') ?? SIZE_BYTES)
      return {
        phase: 'Ready',
        message: '',
        status: { sizeBytes, format: 'qcow2', written },
      }
    },
  }
}
