/**
 * Runs this node's VMs with libvirt and QEMU. They start after a boot from the stored desired
 * state, without a coordinator, and outlive the agent and libvirtd.
 */
import { join } from 'node:path'
import type { DriverModule } from '../reconcile/index.ts'
import { createVmDriver } from './driver.ts'
import { simulateVms } from './simulated.ts'

export { createGuestPasswordSetter } from './guest-password.ts'
export {
  KUBEVIRT_WATCHDOG_CAPABILITY,
  seesPodProcesses,
  startKubeVirtWatchdog,
} from './kubevirt-watchdog.ts'
export { createVmUsageSource } from './usage.ts'

/** The driver module for the item kind "machine". */
export const vmModule: DriverModule = {
  real({ dataDirectory, vmsDirectory, ...node }) {
    const deps = {
      ...node,
      notesDirectory: join(dataDirectory, 'machines'),
      switchSocket: join(node.sysroot, 'run/openvswitch/db.sock'),
      identityDirectory: dataDirectory,
      libvirtDirectory: join(node.sysroot, 'var/lib/libvirt'),
      runDirectory: vmsDirectory,
    }

    return (context) => createVmDriver(deps, context)
  },
  simulated: () => simulateVms,
}
