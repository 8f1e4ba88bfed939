/**
 * Discovers the node's physical disks, with their identity, location, partitions and current use.
 */
export { watchDiskNodes } from './device-nodes.ts'
export {
  createDeviceProbe,
  type DeviceContent,
  type DeviceProbe,
  type PartitionContent,
  type ProbeResult,
} from './device-probe.ts'
export { collectDisks } from './disks.ts'
