/**
 * Defines the schema of an external network's BGP sessions and routes in a speaker's desired state.
 * Its strings end up in BIRD's configuration.
 */
import { isIPv4 } from 'node:net'
import * as v from 'valibot'
import { parseSubnetOf } from '../ip/index.ts'
import {
  cidr,
  datapathKey,
  type Infer,
  integer,
  ipAddress,
  physicalNetwork,
  text,
} from './fields.ts'

/** How the names of the links with assigned addresses begin. The network's key follows. */
export const SPEAKER_LINK_PREFIX = 'kbgp-'
/** How a speaker's message begins if only BFD sessions are down. */
export const BFD_DOWN = 'no BFD session'

const link = v.object({
  ...physicalNetwork.entries,
  /** With their prefix lengths. */
  addresses: v.array(
    text('address', (one) => !one.includes('%') && parseSubnetOf(one) !== undefined),
  ),
})

const asn = integer(1, 2 ** 32 - 1)

const spec = v.object({
  /** The key of the external network. */
  key: datapathKey,
  routerId: text('router ID', isIPv4),
  asn,
  peers: v.array(v.object({ address: ipAddress, asn })),
  bfd: v.boolean(),
  multihop: v.boolean(),
  /** Not checked here, because the error would quote it. */
  password: v.optional(v.string()),
  /** Absent if the node has addresses of its own on the peers' subnets. */
  link: v.optional(link),
  routes: v.array(v.object({ destination: cidr, nextHop: ipAddress })),
})

/** The item "bgp". It is Ready while a session is established, and its message names the others. */
export const bgp = { noun: 'BGP speaker', spec, status: v.object({}) } as const

/** What a node announces for one external network, and to whom. */
export type BgpSpec = Infer<typeof spec>
