/** Test fixture: a minimal VM spec, as the coordinator would send it to a node. */
import type { ItemSpec } from '../node-items/index.ts'

/** The smallest valid spec of a running VM. */
export const MINIMAL_VM: ItemSpec<'machine'> = {
  name: 'web',
  isRunning: true,
  restarts: 'Always',
  vcpus: 1,
  memoryBytes: 2 ** 27,
  cpuModel: 'host-model',
  hugepageSizeBytes: 0,
  cpuIds: [],
  devices: [],
  disks: [],
  interfaces: [],
  stopSeconds: 30,
}
