/** Defines the schema of the revoked nodes with which a node must exchange no data. */
import * as v from 'valibot'
import { ipAddress } from './fields.ts'

const spec = v.object({
  /** Their replication addresses. */
  addresses: v.array(ipAddress),
})

/** The item "revokedPeers". A node without it accepts all peers. */
export const revokedPeers = { noun: 'list of revoked nodes', spec, status: v.object({}) } as const
