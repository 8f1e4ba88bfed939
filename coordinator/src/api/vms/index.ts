/** Services for VMs and their consoles. */
export { consoleHandlers } from './consoles.ts'
export { importWriteHandlers, vmImportHandlers } from './imports.ts'
export { vmSnapshotHandlers } from './snapshots.ts'
export { virtualMachineHandlers } from './virtual-machines.ts'
