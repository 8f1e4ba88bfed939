/** Things that any host may carry, and which hosts were told to. */

declare module '../../state/records.ts' {
  interface RecordTypes {
    /** By `<node>/<kind>/<name>`. */
    readonly hostItem: HostItem
  }
}

/** Something that hosts may carry. */
export interface Carried {
  readonly kind: 'network' | 'router' | 'machine'
  readonly name: string
}

/** One on a host that has it, or had it and has not said that it is gone. */
export interface HostItem extends Carried {
  readonly node: string
  readonly uid: string
  readonly isLeaving: boolean
  /** Sum of all that the host was told. */
  readonly told: string
  /** Another host that may have it: it is not started here as long as that is so. */
  readonly heldBy?: string
  /** The host is silent and has ended it, or at least cannot write to its volumes. */
  readonly isOutvoted?: true
  readonly phase: 'Pending' | 'Ready' | 'Failed'
  readonly message: string
}

/** Id of the record of a host that carries something. */
export function hostItemId(node: string, { kind, name }: Carried): string {
  return `${node}/${kind}/${name}`
}

/** As events and findings name it: "vm/web". */
export function subjectOf({ kind, name }: Carried): string {
  return `${kind === 'machine' ? 'vm' : kind}/${name}`
}
