/**
 * Defines the schema of an Open vSwitch bridge, with its ports and bonds, in a node's desired
 * state.
 */
import * as v from 'valibot'
import { type Infer, integer, text } from './fields.ts'

/** The interface names that Linux accepts. */
export const INTERFACE_NAME: RegExp = /^(?!\.{1,2}$)[^\s/:]{1,15}$/

/**
 * The link through which VMs leave with their gateway node's own address. It is the same on every
 * node, so that a gateway can move. An agent maintains it while a bridge has `bridgePort`.
 */
export const HOST_NAT = {
  bridgePort: 'keelson-nat-br',
  hostInterface: 'keelson-nat',
  address: '198.19.255.1/24',
  macAddress: '02:6b:6e:61:74:01',
  /** The name of its nftables tables. */
  table: 'keelson-nat',
  rulesFile: '/etc/keelson/nat.nft',
} as const

const interfaceName = text('interface name', INTERFACE_NAME)

/** Strict, because ignoring a newer setting could connect the port to the wrong VLANs. */
const singlePort = v.strictObject({
  name: interfaceName,
  /** The access VLAN; absent for a trunk. */
  vlanId: v.optional(integer()),
  /** Absent leaves the MTU unchanged. */
  mtuBytes: v.optional(integer()),
})

const bond = v.strictObject({
  ...singlePort.entries,
  links: v.pipe(v.array(interfaceName), v.minLength(2, 'needs at least two interfaces')),
  mode: v.picklist(['ActiveBackup', 'BalanceSlb', 'BalanceTcp']),
  lacp: v.picklist(['Off', 'Active', 'Passive']),
})

/** A port without settings is only its name. Unlike a union, this reports the invalid field. */
const bridgePort = v.lazy((input): typeof interfaceName | typeof singlePort | typeof bond => {
  if (typeof input !== 'object' || input === null) return interfaceName
  return 'links' in input ? bond : singlePort
})

const spec = v.object({
  name: interfaceName,
  ports: v.array(bridgePort),
  /** Whether the kernel module or ovs-vswitchd forwards the packets. */
  datapath: v.picklist(['System', 'Userspace']),
  /** The interface that leads to the coordinator may be added, with automatic rollback. */
  trial: v.optional(v.boolean()),
})

const status = v.object({
  ports: v.optional(v.array(v.object({ name: v.string(), error: v.optional(v.string()) }))),
  /** No port has a carrier, or the interface of a NAT bridge's default route has none. */
  noCarrier: v.optional(v.boolean()),
  /** Only for a NAT bridge. */
  noDefaultRoute: v.optional(v.boolean()),
})

/** The item "bridge". */
export const bridge = { noun: 'bridge', spec, status } as const

/** A port or bond of a bridge item. */
export type BridgePortSpec = Infer<typeof bridgePort>
