/** The readings of a host: what moves by itself, sent with heartbeats and never stored. */
import type { HardwareReadings } from '../../gen/model/index.ts'

/** Readings of a host that tells nothing: what the lists of `HardwareReadings` begin with. */
export const NO_READINGS = {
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
