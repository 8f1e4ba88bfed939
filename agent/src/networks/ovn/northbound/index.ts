/** Translates the desired networks into rows of OVN's northbound database. */
export { gatewayTransitPortName } from './gateways.ts'
export { formatEndpoint } from './load-balancers.ts'
export { METADATA_ADDRESS, metadataMacAddress, metadataPortUid } from './metadata.ts'
export { changingNetworks, NORTHBOUND, NORTHBOUND_COLUMNS, northboundRows } from './northbound.ts'
export { sshRelayPort } from './ssh-relay.ts'
