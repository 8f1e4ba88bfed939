/** The options and result types of placement. */
import type { HostReservation, PlacementReport } from '@keelson/shared/model'

/** A pool of a node. */
export interface PoolLocation {
  readonly node: string
  readonly pool: string
}

export interface PlaceOptions {
  /** Report verdicts on the other candidates even if placement succeeds. */
  readonly explain: boolean
  /** Report all candidates, not only the 50 that passed the most checks. */
  readonly full?: boolean
  /**
   * Whether the new replica joins existing ones. Its node must then support replication, even
   * though only one replica is placed.
   */
  readonly replicated?: boolean
  /** Existing data that is copied to each new replica, and needs physical space. */
  readonly copyBytes?: number | undefined
  /** Gets one of a new volume's replicas, unless no placement then satisfies the rules. */
  readonly preferredNode?: string | undefined
  /** The sector size of the existing data and replicas. */
  readonly sectorBytes?: number | undefined
}

/** Where a volume goes. */
export interface VolumePlacement {
  /** The pool of each requested replica, in order; empty if the volume does not fit. */
  readonly places: readonly PoolLocation[]
  readonly report: PlacementReport
}

/** Where a VM and its new volumes go. */
export interface VmPlacement {
  /** The node; empty if the VM does not fit. */
  readonly node: string
  /** The failover node; empty if no guarantee requires one. */
  readonly standbyNode: string
  /** The reservation on the node; absent if the VM does not fit. */
  readonly reserved: HostReservation | undefined
  /** The replica pools of each new volume in the demand; empty if the VM does not fit. */
  readonly volumes: readonly (readonly PoolLocation[])[]
  readonly report: PlacementReport
}

/** The VM or volume being placed. */
export interface PlacementSubject {
  /** Name of the volume or VM. A VM's seeds the choice between equal candidates. */
  readonly name: string
  /** The UUID, or any other unique string. A volume's seeds that choice. */
  readonly uid: string
  /** Labels that the affinity rules of other resources may select. Default: none. */
  readonly labels?: Readonly<Record<string, string>>
  /** Set if a Kubernetes object manages it. */
  readonly kubernetes?: object | undefined
}
