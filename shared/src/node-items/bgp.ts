/**
 * Defines the schema of an external network's BGP sessions and routes in a speaker's desired state.
 * Its strings end up in BIRD's configuration.
 */
import { isIPv4 } from 'node:net'
import * as v from 'valibot'
import { cidr, datapathKey, type Infer, integer, ipAddress, text } from './fields.ts'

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
  routes: v.array(v.object({ destination: cidr, nextHop: ipAddress })),
})

/** The item "bgp". It is Ready while a session is established, and its message names the others. */
export const bgp = { noun: 'BGP speaker', spec, status: v.object({}) } as const

/** What a node announces for one external network, and to whom. */
export type BgpSpec = Infer<typeof spec>
