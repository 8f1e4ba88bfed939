/** Network interfaces and their addresses. */
export { linkAddresses } from './link-addresses.ts'
export { collectNics, linkNames } from './nics.ts'
export { createOvsReader } from './ovs-database.ts'
