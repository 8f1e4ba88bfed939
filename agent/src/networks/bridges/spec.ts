/**
 * Decodes a bridge's spec from the node's desired state into the types that the bridge planner
 * uses.
 */

import { KeelsonError } from '@keelson/shared/errors'
import type { BondMode, LacpMode } from '@keelson/shared/model'
import { type BridgePortSpec, decodeItem, type ItemSpec } from '@keelson/shared/node-items'

/** The kernel's module carries the packets, or the daemon of Open vSwitch itself. */
export type Datapath = ItemSpec<'bridge'>['datapath']

/** What a port of a bridge should be. */
export interface PortSpec {
  readonly name: string
  /** The port's links: one with the port's name, or the members of a bond. */
  readonly links: readonly string[]
  /** Absent if it is no bond. */
  readonly bond?: { readonly mode: BondMode; readonly lacp: LacpMode }
  /** VLAN whose packets leave it without a tag; absent if it carries all, with tags. */
  readonly vlanId?: number | undefined
  /** Largest packet its links carry; absent leaves them as they are. */
  readonly mtuBytes?: number | undefined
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

/** Decodes the spec of an item. Throws INVALID_ARGUMENT if this agent cannot apply it. */
export function readBridgeSpec(spec: object): BridgeSpec {
  const { datapath, name, ports: listed, trial } = decodeItem('bridge', 'spec', spec)
  const ports = [...new Set(listed)].map(portOf)
  const links = ports.flatMap((port) => port.links)
  if (links.includes(name) || ports.some((port) => port.name === name)) {
    throw invalid(`${name} cannot be a port of itself`)
  }

  const twice = links.find((link, index) => links.indexOf(link) !== index)
  if (twice !== undefined) throw invalid(`${twice} is in two of its ports`)
  return { name, ports, datapath, ...(trial && { trial }) }
}

function portOf(port: BridgePortSpec): PortSpec {
  if (typeof port === 'string') return { name: port, links: [port] }

  const { mtuBytes, name, vlanId } = port
  if (!('links' in port)) return { name, links: [name], vlanId, mtuBytes }
  return { name, links: port.links, bond: { mode: port.mode, lacp: port.lacp }, vlanId, mtuBytes }
}

function invalid(problem: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', `bridge refused: ${problem}`)
}
