/**
 * Helpers for node metrics: changing values that travel with heartbeats and are not kept in the
 * cluster store.
 */
import type { HardwareReadings } from '../../gen/model/index.ts'

/** The metrics of a node that reports nothing: the initial lists of `HardwareReadings`. */
export const NO_METRICS = {
  numa: [],
  links: [],
  disks: [],
  memoryModules: [],
  gaps: [],
} as const satisfies Partial<HardwareReadings>

/** Whether the id of memory errors is that of a controller. */
export function isMemoryController(id: string): boolean {
  return /^mc\d+$/.test(id)
}

/** What has memory errors, in words: "memory module A1". */
export function memoryPart(id: string): string {
  return `memory ${isMemoryController(id) ? 'controller' : 'module'} ${id}`
}
