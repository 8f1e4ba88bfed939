/** Finds the physical uplinks of a node's bridges, and their speeds. */
import type { BridgeSpec, NetworkLink } from '@keelson/shared/model'

/** A link, or a bond of several. */
export interface Uplink {
  readonly name: string
  /** The current speed; 0 while the link is down, undefined if not reported. */
  readonly bitsPerSecond: number | undefined
}

/** What is known of the links of a node. */
export interface NodeWiring {
  readonly links: ReadonlyMap<string, NetworkLink>
  /** What is wanted of the bridges of Open vSwitch that are kept by us. */
  readonly bridges: ReadonlyMap<string, BridgeSpec>
}

/** Bridges on bonds on VLANs are as deep as it gets; a report that names itself ends here, too. */
const MOST_LEVELS = 8

/** What a device sends by: itself, or what is below it. Empty if no link is known. */
export function findUplinks(wiring: NodeWiring, device: string, level = 0): readonly Uplink[] {
  if (level > MOST_LEVELS) return []

  const below = (names: readonly string[]) =>
    names.flatMap((name) => findUplinks(wiring, name, level + 1))

  const ports = switchPorts(wiring, device)
  if (ports.length > 0) {
    return ports.flatMap(({ balances, links, name }) =>
      links.length === 1 ? below(links) : bondOf(wiring, name, links, balances),
    )
  }

  const link = wiring.links.get(device)
  const { bond, bridge, vlan } = link ?? {}
  if (bridge) return below(bridge.ports)
  if (vlan) return below(vlan.parent === undefined ? [] : [vlan.parent])

  if (bond) {
    const balances = BALANCING.has(bond.mode ?? '')
    return bondOf(wiring, device, bond.slaves, balances, bond.activeSlave)
  }

  return link && isPort(link) ? [{ name: device, bitsPerSecond: speedOf(link) }] : []
}

/** The only link by which a node reaches anybody; undefined if there are several. */
export function onlyUplink({ links }: NodeWiring): string | undefined {
  const inBond = new Set([...links.values()].flatMap(({ bond }) => bond?.slaves ?? []))
  const all = [...links.values()].filter(
    (link) => link.bond || (isPort(link) && !inBond.has(link.name)),
  )

  const up = all.filter((link) => speedOf(link) !== 0)
  const [only, ...others] = up.length > 0 ? up : all
  return others.length > 0 ? undefined : only?.name
}

function isPort({ kind }: NetworkLink): boolean {
  return kind === 'PHYSICAL' || kind === 'VIRTUAL_FUNCTION'
}

/** A port of an Open vSwitch bridge; one with several links is a bond. */
interface SwitchPort {
  readonly name: string
  readonly links: readonly string[]
  readonly balances: boolean
}

/** Ports that are links of the node: as desired or, for unmanaged bridges, as reported. */
function switchPorts({ bridges, links }: NodeWiring, name: string): readonly SwitchPort[] {
  const wanted = bridges.get(name)
  if (wanted) {
    return [
      ...wanted.ports.map((port) => ({ name: port, links: [port], balances: false })),
      ...(wanted.bonds ?? []).map((bond) => ({
        name: bond.name,
        links: bond.links,
        balances: bond.mode !== 'ActiveBackup',
      })),
    ]
  }

  const ports = new Map<string, string[]>()
  for (const { kind, name: link, ovs } of links.values()) {
    if (ovs?.bridge !== name || kind === 'OVS_INTERNAL' || link === name) continue

    const port = ovs.port ?? link
    ports.set(port, [...(ports.get(port) ?? []), link])
  }

  // Reports omit the mode of such a bond; by default, Open vSwitch uses one link.
  return [...ports].map(([port, members]) => ({ name: port, links: members, balances: false }))
}

/** Modes of the kernel's bonds that use all links at once. */
const BALANCING: ReadonlySet<string> = new Set([
  'balance-rr',
  'balance-xor',
  '802.3ad',
  'balance-tlb',
  'balance-alb',
])

function bondOf(
  { links }: NodeWiring,
  name: string,
  members: readonly string[],
  balances: boolean,
  active?: string,
): readonly Uplink[] {
  const speeds = members.map((member) => speedOf(links.get(member)))
  const up = speeds.filter((speed) => speed !== 0)
  const told = up.filter((speed) => speed !== undefined)
  if (told.length < up.length) return [{ name, bitsPerSecond: undefined }]
  if (balances) return [{ name, bitsPerSecond: told.reduce((sum, speed) => sum + speed, 0) }]

  const used = active === undefined ? 0 : speedOf(links.get(active))
  return [{ name, bitsPerSecond: used || (told.length > 0 ? Math.min(...told) : 0) }]
}

function speedOf(link: NetworkLink | undefined): number | undefined {
  if (link?.adminUp === false || link?.carrier === false) return 0
  return link?.speedMbps === undefined ? undefined : link.speedMbps * 1e6
}
