/** Keeps tables of nftables rules loaded, which any firewall on the node can flush. */
export { createTableKeeper, type TableKeeper } from './table.ts'
