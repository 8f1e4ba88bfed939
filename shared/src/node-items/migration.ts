/**
 * Defines the schema of the order that gives a node its role in a VM's live migration or failover.
 * A VM that has one is never started there.
 */
import * as v from 'valibot'
import { type Infer, ipAddressOrEmpty, text } from './fields.ts'

const node = text('node name', /./)

/** The address is empty until the node has reported one. */
const peer = v.object({ node, uid: v.string(), address: ipAddressOrEmpty })

/** The `move` field of a VM item. */
export const migrationOrder = v.variant('role', [
  v.object({
    /** The VM runs here and migrates to `peer`. */
    role: v.literal('Leaves'),
    peer,
    /** Name of the operation. */
    id: v.string(),
  }),
  v.object({
    /** The VM migrates here from `peer`. */
    role: v.literal('Arrives'),
    peer,
    /** Where this node listens for it. */
    address: ipAddressOrEmpty,
    /** When the guest was started, in epoch milliseconds. */
    startedAt: v.optional(v.number()),
    /** Until when both nodes may use the volumes, in epoch milliseconds; absent for no limit. */
    until: v.optional(v.number()),
  }),
  v.object({
    /** `peer` may still have the VM. If it already runs here, it keeps running. */
    role: v.literal('Waits'),
    peer: v.object({ node }),
  }),
])

/** Where a VM migrates from or to, or which node it waits for. */
export type MigrationOrder = Infer<typeof migrationOrder>
