/** Translates the desired networks into rows of OVN's northbound database. */
export { gatewayTransitPortName } from './gateways.ts'
export { formatEndpoint } from './load-balancers.ts'
export { METADATA_ADDRESS, metadataMacAddress, metadataPortUid } from './metadata.ts'
export {
  NORTHBOUND,
  NORTHBOUND_COLUMNS,
  type NorthboundPart,
  northboundParts,
} from './northbound.ts'
export { sshRelayPort } from './ssh-relay.ts'
