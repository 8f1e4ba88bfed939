/**
 * Runs this node's VMs with libvirt and QEMU. They start after a boot from the stored desired
 * state, without a coordinator, and outlive the agent and libvirtd.
 */
import { join } from 'node:path'
import type { DriverModule } from '../reconcile/index.ts'
import { createVmDriver } from './driver.ts'
import { simulateMachines } from './simulated.ts'

export { createMachineUse } from './usage.ts'

/** The driver module for the item kind "machine". */
export const machines: DriverModule = {
  real({ dataDirectory, machinesDirectory, ...host }) {
    const notesDirectory = join(dataDirectory, 'machines')
    const switchSocket = join(host.sysroot, 'run/openvswitch/db.sock')
    const places = { notesDirectory, switchSocket, identityDirectory: dataDirectory }
    const libvirtDirectory = join(host.sysroot, 'var/lib/libvirt')
    const parts = { ...host, ...places, libvirtDirectory, runDirectory: machinesDirectory }
    return (context) => createVmDriver(parts, context)
  },
  simulated: () => simulateMachines,
}
