/** Discovers the node's network interfaces and their addresses, for the hardware inventory. */
export { linkAddresses } from './link-addresses.ts'
export { collectNics, linkNames } from './nics.ts'
export { createOvsReader } from './ovs-database.ts'
