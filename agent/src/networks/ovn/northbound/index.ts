/** Translates the desired networks into rows of OVN's northbound database. */
export { exitPortOf } from './gateways.ts'
export { endOf } from './load-balancers.ts'
export { METADATA_ADDRESS, metadataMacOf, metadataPortOf } from './metadata.ts'
export { changingNetworks, NORTHBOUND, NORTHBOUND_COLUMNS, northboundRows } from './northbound.ts'
