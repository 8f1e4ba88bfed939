/** Defines a node as it is stored, with the fields that are not in the API. */
import type { Node, Position } from '@keelson/shared/model'

/** What a node has shown that the history lacks. It stays until an administrator decides. */
export interface AheadClaim {
  /** Empty if only its generation, or the loss of its ledger, shows it. */
  readonly positions: readonly Position[]
  /** An agent cannot have made it up. */
  readonly isProven: boolean
}

/** A node as it is stored. */
export interface NodeRecord extends Node {
  /** The state was restored, and the node has yet to show that it is not ahead of it. */
  readonly awaitsReport?: true
  readonly ahead?: AheadClaim
  /** The cluster has continued from a restored state without it, or will unless it reports. */
  readonly missedRestore?: true
  /** Its positions that the history lacks, and that an administrator has given up. */
  readonly givenUp?: readonly Position[]
  /** Lower DRBD minors may belong to foreign data. */
  readonly lowestDrbdMinor?: number
  /** The names of the devices that an acceptance has left behind on it. */
  readonly foreignNames?: readonly string[]
  /** Only 0.5.0 wrote this, while it held deletions after a restore. */
  readonly protectedData?: readonly string[]
  /** Only 0.5.0 wrote this, for guests that a restored state lacked. */
  readonly unmanagedVms?: readonly { readonly uid: string; readonly name: string }[]
}
