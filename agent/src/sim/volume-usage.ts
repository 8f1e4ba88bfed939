/**
 * Reports simulated volumes as partly filled, so that demo pools are not empty. No data is stored.
 */
import { isThin } from '@keelson/shared/model'
import type { PoolInventory, StorageDriver } from '../storage/pools/index.ts'

/** Left in a pool that runs out of space. */
const LEFT_PART = 0.04

/** How full a node's volumes and pools are. */
export interface SimulatedFill {
  /** Usual part of a volume that is written, in percent. */
  readonly percent: number
  /** Whether the pools are being filled. */
  readonly isFilled: () => boolean
}

/** Wraps a driver to report this usage. Thick volumes always take their full size. */
export function withSimulatedFill(driver: StorageDriver, writes: SimulatedFill): StorageDriver {
  return {
    ...driver,
    async listPool(pool, options) {
      const found = await driver.listPool(pool, options)
      return isThin(pool.kind) ? written(found, writes) : found
    },
  }
}

function written(found: PoolInventory, { isFilled, percent }: SimulatedFill): PoolInventory {
  const volumes = found.volumes.map((volume) => {
    const { allocatedBytes, sizeBytes, uid } = volume
    const bytes = Math.floor((sizeBytes * percent * ownPart(uid)) / 100)
    return { ...volume, allocatedBytes: Math.min(sizeBytes, allocatedBytes + bytes) }
  })

  const sum = (list: PoolInventory['volumes']) =>
    list.reduce((total, { allocatedBytes }) => total + allocatedBytes, 0)

  const { freeBytes, totalBytes } = found.state
  const left = Math.max(0, freeBytes - sum(volumes) + sum(found.volumes))
  const most = isFilled() ? Math.floor(totalBytes * LEFT_PART) : totalBytes
  return { ...found, volumes, state: { ...found.state, freeBytes: Math.min(left, most) } }
}

/** From a half to one and a half, the same for the same volume. */
function ownPart(uid: string): number {
  const number = Number.parseInt(uid.replace(/[^0-9a-f]/g, '').slice(-4), 16)
  return 0.5 + (Number.isNaN(number) ? 0.5 : number / 0xffff)
}
