/** Types and IDs for assignments, which track the resources that each node has been sent. */
import type { ItemKind } from '@keelson/shared/node-items'

declare module '../../state/records.ts' {
  interface RecordTypes {
    /** By `<node>/<kind>/<name>`. */
    readonly hostItem: AssignmentRecord
  }
}

/** A resource, by the kind of its node item and the ID of its record. */
export interface AssignedResource {
  readonly kind: ItemKind
  readonly name: string
}

/** A resource on a node, until the node confirms its removal. */
export interface Assignment extends AssignedResource {
  readonly node: string
  readonly uid: string
  /** The node is to remove it. */
  readonly isLeaving: boolean
  /** Distinguishes the latest order to remove it from earlier ones. */
  readonly removalId?: number
}

/** A stored assignment, with the node's last report. */
export interface AssignmentRecord extends Assignment {
  /** Checksum of the items that the node was sent. */
  readonly told: string
  /** Another node that may still have the item, which blocks starting it here. */
  readonly heldBy?: string
  /** The node is unreachable and has stopped the VM, or at least cannot write to its volumes. */
  readonly isOutvoted?: true
  /** When it was outvoted, and after which failover delay. */
  readonly takeover?: { readonly at: number; readonly delayMs: number }
  /** The last revision of the setting `vm.failover-after` that the node has acknowledged. */
  readonly failoverRevision?: number
  readonly phase: 'Pending' | 'Ready' | 'Failed'
  readonly message: string
}

/** The ID of a resource's assignment to a node. */
export function assignmentRecordId(node: string, { kind, name }: AssignedResource): string {
  return `${node}/${kind}/${name}`
}

/** As events and findings name it: "vm/web". */
export function assignmentSubject({ kind, name }: AssignedResource): string {
  return `${kind === 'machine' ? 'vm' : kind}/${name}`
}
