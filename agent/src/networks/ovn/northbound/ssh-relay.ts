/** Builds the OVN port from which a node connects to the SSH port of its own guests. */
import type { Network } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { derivedMac } from './ports.ts'

/** OVN's last port key. Coordinators up to 0.4.0 may have given it to a VM. */
const PORT_KEY = 32_767

/** The name and MAC address of a network's relay port. */
export function sshRelayPort(
  networkUid: string,
  networkKey: number,
): { readonly name: string; readonly macAddress: string } {
  return { name: `${networkUid}/ssh`, macAddress: derivedMac('ssh', networkKey) }
}

/** A localport, whose traffic never leaves the node. */
export function sshRelayRow({ ports, spec, uid }: Network): Row {
  const { macAddress, name } = sshRelayPort(uid, spec.key)
  const isTaken = ports.some((port) => port.spec.key === PORT_KEY)
  const options = isTaken ? {} : { 'requested-tnl-key': String(PORT_KEY) }
  const columns = { name, type: 'localport', addresses: [macAddress], options }
  return { table: 'Logical_Switch_Port', uid: name, network: uid, columns }
}
