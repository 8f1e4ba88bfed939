/** What the document says of a bridge. */
import { KeelsonError } from '@keelson/shared/errors'
import type { BondMode, LacpMode } from '@keelson/shared/model'

/** The kernel's module carries the packets, or the daemon of Open vSwitch itself. */
export type Datapath = 'System' | 'Userspace'

/** What a port of a bridge should be. */
export interface PortSpec {
  readonly name: string
  /** Names of the host's links in it: one of its own name, or those of a bond. */
  readonly links: readonly string[]
  /** Absent if it is no bond. */
  readonly bond?: { readonly mode: BondMode; readonly lacp: LacpMode }
  /** VLAN whose packets leave it without a tag; absent if it carries all, with tags. */
  readonly vlanId?: number
  /** Largest packet its links carry; absent leaves them as they are. */
  readonly mtuBytes?: number
}

/** What a bridge should be. */
export interface BridgeSpec {
  /** The link that Open vSwitch makes for it has the same name. */
  readonly name: string
  readonly ports: readonly PortSpec[]
  readonly datapath: Datapath
  /** The link that leads to the coordinator may be taken in. */
  readonly trial?: true
}

/** As the kernel takes names of links. */
const LINK_NAME = /^(?!\.{1,2}$)[^\s/:]{1,15}$/
const MODES: readonly unknown[] = ['ActiveBackup', 'BalanceSlb', 'BalanceTcp']
const LACP: readonly unknown[] = ['Off', 'Active', 'Passive']

/** Reads the spec of an item. Raises INVALID_ARGUMENT for one that this agent cannot carry out. */
export function readBridgeSpec(spec: object): BridgeSpec {
  const { datapath, name, ports, trial } = spec as { readonly [K in keyof BridgeSpec]?: unknown }
  if (datapath !== 'System' && datapath !== 'Userspace')
    throw invalid(`datapath ${JSON.stringify(datapath)} must be System or Userspace`)
  if (!Array.isArray(ports)) throw invalid('it has no list of ports')
  const read = [...new Set<unknown>(ports)].map(readPort)
  const links = read.flatMap((port) => port.links)
  const own = linkName(name)
  if (links.includes(own) || read.some((port) => port.name === own))
    throw invalid(`${own} cannot be a port of itself`)
  const twice = links.find((link, index) => links.indexOf(link) !== index)
  if (twice !== undefined) throw invalid(`${twice} is in two of its ports`)
  return { name: own, ports: read, datapath, ...(trial === true && { trial }) }
}

/** A link is its name. All else is an object, which older agents refuse rather than half of it. */
function readPort(port: unknown): PortSpec {
  if (typeof port !== 'object' || port === null) {
    const name = linkName(port)
    return { name, links: [name] }
  }
  const { lacp, links, mode, mtuBytes, name, vlanId, ...others } = port as Record<string, unknown>
  const [unknown] = Object.keys(others)
  if (unknown !== undefined) throw invalid(`this agent is too old for ports with ${unknown}`)
  const own = linkName(name)
  const numbers = { ...numberIn('vlanId', vlanId), ...numberIn('mtuBytes', mtuBytes) }
  if (links === undefined) return { name: own, links: [own], ...numbers }
  if (!Array.isArray(links) || links.length < 2 || !MODES.includes(mode) || !LACP.includes(lacp))
    throw invalid(`${JSON.stringify(port)} is not a valid bond`)
  const bond = { mode: mode as BondMode, lacp: lacp as LacpMode }
  return { name: own, links: links.map(linkName), bond, ...numbers }
}

function numberIn(key: 'vlanId' | 'mtuBytes', value: unknown) {
  if (value === undefined) return {}
  if (Number.isInteger(value)) return { [key]: value as number }
  throw invalid(`${key} ${JSON.stringify(value)} is not an integer`)
}

function linkName(name: unknown): string {
  if (typeof name === 'string' && LINK_NAME.test(name)) return name
  throw invalid(`${JSON.stringify(name)} is not a valid interface name`)
}

function invalid(problem: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', `bridge refused: ${problem}`)
}
