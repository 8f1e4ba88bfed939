/**
 * Generates a VM's cloud-init NoCloud seed. Everything except user and vendor data is JSON, which
 * is valid YAML and needs no further quoting.
 */
import {
  localName,
  type VirtualMachine,
  type VirtualMachineInterfaceStatus,
} from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import type { NetworkRecord } from '../../networks/network/records.ts'
import { overlaps, parseCidrRange, parseIpAddress } from '../../networks/network/subnets.ts'
import { GUEST_AGENT_VENDOR_DATA } from './guest-agent.ts'

/** Longest name that Linux gives to a link. */
const LINK_CHARACTERS = 15

/** The files by name; undefined if the VM has no cloud-init data. */
export function buildCloudInitSeed(
  state: StateView,
  { meta, spec, status }: VirtualMachine,
): Readonly<Record<string, string>> | undefined {
  const { cloudInit } = status.rescue ?? spec
  if (!cloudInit) return undefined
  const metaData = {
    // cloud-init runs again when this changes.
    'instance-id': status.rescue?.instanceId ?? meta.uid,
    'local-hostname': localName(meta.name),
    'public-keys': cloudInit.sshKeys,
  }
  const ethernets = status.interfaces.map((one, index) => {
    const name = one.name.length > LINK_CHARACTERS ? `net${index}` : one.name
    return [name, ethernetOf(one, name, state.table('network').get(one.network))]
  })
  return {
    'meta-data': `${JSON.stringify(metaData, null, 2)}\n`,
    'user-data': cloudInit.userData || '#cloud-config\n{}\n',
    ...(cloudInit.installGuestAgent && { 'vendor-data': GUEST_AGENT_VENDOR_DATA }),
    'network-config': `${JSON.stringify({ version: 2, ethernets: Object.fromEntries(ethernets) }, null, 2)}\n`,
  }
}

/** One interface in the words of netplan. */
function ethernetOf(
  { ipAddresses, macAddress, portKey }: VirtualMachineInterfaceStatus,
  name: string,
  network: NetworkRecord | undefined,
): object {
  // Not every distribution finds an interface again that keeps the kernel's name.
  const link = { match: { macaddress: macAddress }, 'set-name': name }
  // The subnets of an unmanaged network are unknown, so DHCP is used.
  if (!network || portKey === undefined) return { ...link, dhcp4: true }
  const subnets = ipAddresses.flatMap((address) => {
    const own = parseIpAddress(address)!
    const subnet = network.spec.subnets.find(({ cidr }) => overlaps(parseCidrRange(cidr)!, own))
    return subnet ? [{ address, family: own.family, ...subnet }] : []
  })
  const fixed = subnets.filter(({ dhcp }) => !dhcp)
  const asks = (family: 4 | 6) => subnets.some((one) => one.dhcp && one.family === family)
  // Of a route to "::/0" cloud-init 22.4 makes one to "::/64".
  const gateways = fixed.flatMap(({ family, gateway }) =>
    gateway === '' ? [] : [[`gateway${family}`, gateway]],
  )
  return {
    ...link,
    mtu: network.status.mtuBytes,
    dhcp4: asks(4),
    dhcp6: asks(6) && !network.spec.slaac,
    ...(fixed.length > 0 && {
      addresses: fixed.map(({ address, cidr }) => `${address}/${cidr.split('/')[1]}`),
    }),
    ...Object.fromEntries(gateways),
  }
}
