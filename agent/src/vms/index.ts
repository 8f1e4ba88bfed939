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
    const notesDirectory = join(dataDirectory, 'machines')
    const switchSocket = join(node.sysroot, 'run/openvswitch/db.sock')
    const places = { notesDirectory, switchSocket, identityDirectory: dataDirectory }
    const libvirtDirectory = join(node.sysroot, 'var/lib/libvirt')
    const parts = { ...node, ...places, libvirtDirectory, runDirectory: vmsDirectory }
    return (context) => createVmDriver(parts, context)
  },
  simulated: () => simulateVms,
}
