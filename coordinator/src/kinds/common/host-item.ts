/** Which nodes have been sent which resources. */
import type { ItemKind } from '@keelson/shared/node-items'

declare module '../../state/records.ts' {
  interface RecordTypes {
    /** By `<node>/<kind>/<name>`. */
    readonly hostItem: HostItem
  }
}

/** A resource, by the kind of its node item and the ID of its record. */
export interface Carried {
  readonly kind: ItemKind
  readonly name: string
}

/** A resource on a node, until the node confirms its removal. */
export interface Assignment extends Carried {
  readonly node: string
  readonly uid: string
  /** The node is to remove it. */
  readonly isLeaving: boolean
}

/** A stored assignment, with the node's last report. */
export interface HostItem extends Assignment {
  /** Checksum of the items that the node was sent. */
  readonly told: string
  /** Another node that may still have the item, which blocks starting it here. */
  readonly heldBy?: string
  /** The node is unreachable and has stopped the VM, or at least cannot write to its volumes. */
  readonly isOutvoted?: true
  readonly phase: 'Pending' | 'Ready' | 'Failed'
  readonly message: string
}

/** The ID of a resource's assignment to a node. */
export function hostItemId(node: string, { kind, name }: Carried): string {
  return `${node}/${kind}/${name}`
}

/** As events and findings name it: "vm/web". */
export function subjectOf({ kind, name }: Carried): string {
  return `${kind === 'machine' ? 'vm' : kind}/${name}`
}
