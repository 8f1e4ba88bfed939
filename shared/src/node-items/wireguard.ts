/**
 * Defines the schema of a node's configuration for the WireGuard mesh that carries DRBD and overlay
 * traffic.
 */
import * as v from 'valibot'
import { ipAddress, nodeName, text } from './fields.ts'

const publicKey = text('WireGuard key', /^[A-Za-z\d+/]{43}=$/)

const spec = v.object({
  /** The node's replication address. */
  address: ipAddress,
  /** If false, the node accepts encrypted traffic but still sends plain text. */
  encrypts: v.boolean(),
  /** Set once every node encrypts: the node then also drops plain text that it receives. */
  dropsPlainText: v.optional(v.boolean()),
  peers: v.array(v.object({ node: nodeName, address: ipAddress, publicKey })),
  /** Identifies this version of the mesh. */
  mesh: v.string(),
})

const status = v.object({
  publicKey: v.optional(publicKey),
  /** Whether plain text is blocked. */
  encrypts: v.optional(v.boolean()),
  /** The version of the mesh that the node's rules and packet filter follow. */
  mesh: v.optional(v.string()),
  /** Some of the peers without a recent handshake. */
  unreached: v.optional(v.array(nodeName)),
})

/** The item "wireguard". */
export const wireguard = { noun: 'WireGuard tunnel', spec, status } as const

/** The UDP port on which nodes listen. */
export const WIREGUARD_PORT = 6094

/** Outer IPv4, UDP and WireGuard headers, and the authentication tag. */
const OVERHEAD_BYTES = 60
const PADDING_BYTES = 16

/** The largest packet that WireGuard sends over a link without fragmenting it. */
export function mtuInsideWireguard(linkMtuBytes: number): number {
  return Math.floor((linkMtuBytes - OVERHEAD_BYTES) / PADDING_BYTES) * PADDING_BYTES
}
