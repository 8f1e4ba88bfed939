/** Builds the OVN port on which each node serves instance metadata to its own guests. */
import type { Network } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { derivedMac } from './ports.ts'

/** Where clouds answer their guests. */
export const METADATA_ADDRESS = '169.254.169.254'

/** Uid of the port that answers in a network. */
export function metadataPortUid(network: string): string {
  return `${network}/metadata`
}

/** MAC address of that port in the network with this number. */
export const metadataMacAddress = (key: number): string => derivedMac('metadata', key)

/** The same on every node; metadata traffic never leaves the node. */
export function metadataRows({ spec, uid }: Network): readonly Row[] {
  if (!spec.hasMetadata) return []

  const name = metadataPortUid(uid)
  const addresses = [`${metadataMacAddress(spec.key)} ${METADATA_ADDRESS}`]
  const columns = { name, type: 'localport', addresses, port_security: [], options: {} }
  return [{ table: 'Logical_Switch_Port', uid: name, network: uid, columns }]
}
