/** Finds the physical uplinks of a node's bridges, and their speeds. */
import type { BridgeSpec, NetworkLink } from '@keelson/shared/model'

/** A link, or a bond of several. */
export interface Uplink {
  readonly name: string
  /** The current speed; 0 while the link is down, undefined if not reported. */
  readonly bitsPerSecond: number | undefined
}

/** A node's network devices. */
export interface NodeWiring {
  readonly links: ReadonlyMap<string, NetworkLink>
  /** The specs of the Open vSwitch bridges that Keelson manages. */
  readonly bridges: ReadonlyMap<string, BridgeSpec>
}

/** Allows for stacked bridges, bonds and VLANs, and stops the recursion if a report has a cycle. */
const MAX_DEPTH = 8

/** The NICs and bonds that carry a device's traffic (a NIC carries its own); empty if unknown. */
export function findUplinks(wiring: NodeWiring, device: string, depth = 0): readonly Uplink[] {
  if (depth > MAX_DEPTH) return []

  const uplinksOf = (names: readonly string[]) =>
    names.flatMap((name) => findUplinks(wiring, name, depth + 1))

  // An Open vSwitch bridge: follow its ports. A port with several links is a bond.
  const ports = switchPorts(wiring, device)
  if (ports.length > 0) {
    return ports.flatMap(({ balances, links, name }) =>
      links.length === 1 ? uplinksOf(links) : bondUplink(wiring, name, links, balances),
    )
  }

  // Otherwise the device is a Linux bridge, VLAN, bond or NIC.
  const link = wiring.links.get(device)
  const { bond, bridge, vlan } = link ?? {}
  if (bridge) return uplinksOf(bridge.ports)
  if (vlan) return uplinksOf(vlan.parent === undefined ? [] : [vlan.parent])

  if (bond) {
    const balances = BALANCING_MODES.has(bond.mode ?? '')
    return bondUplink(wiring, device, bond.slaves, balances, bond.activeSlave)
  }

  return link && isNic(link) ? [{ name: device, bitsPerSecond: speedOf(link) }] : []
}

/** The node's only NIC or bond, preferring those that are up; undefined if there are several. */
export function onlyUplink({ links }: NodeWiring): string | undefined {
  const bondMembers = new Set([...links.values()].flatMap(({ bond }) => bond?.slaves ?? []))
  const uplinks = [...links.values()].filter(
    (link) => link.bond || (isNic(link) && !bondMembers.has(link.name)),
  )

  const activeUplinks = uplinks.filter((link) => speedOf(link) !== 0)
  const [only, ...others] = activeUplinks.length > 0 ? activeUplinks : uplinks
  return others.length > 0 ? undefined : only?.name
}

function isNic({ kind }: NetworkLink): boolean {
  return kind === 'PHYSICAL' || kind === 'VIRTUAL_FUNCTION'
}

/** A port of an Open vSwitch bridge; one with several links is a bond. */
interface SwitchPort {
  readonly name: string
  readonly links: readonly string[]
  readonly balances: boolean
}

/** The uplink ports of an Open vSwitch bridge: from its spec or, if unmanaged, as reported. */
function switchPorts({ bridges, links }: NodeWiring, bridge: string): readonly SwitchPort[] {
  const spec = bridges.get(bridge)
  if (spec) {
    return [
      ...spec.ports.map((port) => ({ name: port, links: [port], balances: false })),
      ...(spec.bonds ?? []).map((bond) => ({
        name: bond.name,
        links: bond.links,
        balances: bond.mode !== 'ActiveBackup',
      })),
    ]
  }

  // Unmanaged bridge: group its reported links by port, leaving out its internal interfaces.
  const ownLinks = [...links.values()].filter(
    ({ kind, name, ovs }) => ovs?.bridge === bridge && kind !== 'OVS_INTERNAL' && name !== bridge,
  )

  const linksByPort = Map.groupBy(ownLinks, ({ name, ovs }) => ovs?.port ?? name)

  // Reports omit the mode of a bonded port; by default, Open vSwitch uses one link at a time.
  return [...linksByPort].map(([port, members]) => ({
    name: port,
    links: members.map(({ name }) => name),
    balances: false,
  }))
}

/** Modes of the kernel's bonds that use all links at once. */
const BALANCING_MODES: ReadonlySet<string> = new Set([
  'balance-rr',
  'balance-xor',
  '802.3ad',
  'balance-tlb',
  'balance-alb',
])

/**
 * A bond as an uplink. A balancing bond has the total speed of its members. Any other has the speed
 * of the active member or, if that is unknown or down, of the slowest member that is up.
 */
function bondUplink(
  { links }: NodeWiring,
  name: string,
  members: readonly string[],
  balances: boolean,
  activeMember?: string,
): readonly Uplink[] {
  // A speed of 0 means that the member is down, and undefined that it reports no speed.
  const speeds = members.map((member) => speedOf(links.get(member)))
  const upSpeeds = speeds.filter((speed) => speed !== 0)
  const reportedSpeeds = upSpeeds.filter((speed) => speed !== undefined)
  const isAnySpeedUnknown = reportedSpeeds.length < upSpeeds.length
  if (isAnySpeedUnknown) return [{ name, bitsPerSecond: undefined }]

  if (balances) {
    return [{ name, bitsPerSecond: reportedSpeeds.reduce((sum, speed) => sum + speed, 0) }]
  }

  const activeSpeed = activeMember === undefined ? undefined : speedOf(links.get(activeMember))
  if (activeSpeed) return [{ name, bitsPerSecond: activeSpeed }]

  const areAllDown = reportedSpeeds.length === 0
  return [{ name, bitsPerSecond: areAllDown ? 0 : Math.min(...reportedSpeeds) }]
}

/** A link's speed in bits per second; 0 if the link is down, undefined if it is not reported. */
function speedOf(link: NetworkLink | undefined): number | undefined {
  if (link?.adminUp === false || link?.carrier === false) return 0
  return link?.speedMbps === undefined ? undefined : link.speedMbps * 1e6
}
