/** Services for VMs and their consoles. */
export { consoleHandlers } from './consoles.ts'
export { virtualMachineHandlers } from './virtual-machines.ts'
