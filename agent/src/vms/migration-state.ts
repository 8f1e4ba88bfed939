/**
 * Types for a live migration's progress on the source node, and for the target's reply that it is
 * ready.
 */

/** The state of a migration on its source node. */
export interface OutgoingMigrationState {
  /** "Lost" if neither node has the VM. */
  readonly is: 'UnderWay' | 'Arrived' | 'GivenUp' | 'Lost'
  readonly message: string
  /** Why the agents relay the guest's memory; absent if QEMU sends it directly. */
  readonly relayReason?: string | undefined
}

/** The reply of a target node that is ready for the VM. */
export interface TargetReadiness {
  /** Sizes of the VM's volumes on that node, by name. */
  readonly sizesBytes: Readonly<Record<string, number>>
}
