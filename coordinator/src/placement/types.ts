/** The options and result types of placement. */
import type { HostReservation, PlacementReport, VirtualMachineDemand } from '@keelson/shared/model'

/** A pool of a node. */
export interface PoolLocation {
  readonly node: string
  readonly pool: string
}

/** How placement reports. */
export interface PlaceOptions {
  /** Give a verdict for every candidate even when there is a place. */
  readonly explain: boolean
  /** Of all of them; otherwise of the 50 that came furthest. */
  readonly full?: boolean
  /**
   * It joins existing replicas, so its node must support replication even though only one is
   * placed.
   */
  readonly replicated?: boolean
  /** Existing data that is copied to each new replica, and needs physical space. */
  readonly copyBytes?: number | undefined
  /**
   * The original request, if the VM's demand is narrowed to nodes found earlier: tiebreakers go on
   * other nodes.
   */
  readonly asked?: VirtualMachineDemand
}

/** Where a volume goes. */
export interface VolumePlacement {
  /** As many as replicas were asked for, in order; empty when it does not fit. */
  readonly places: readonly PoolLocation[]
  /** The tiebreaker node for an even number of replicas; empty for none. The report says why. */
  readonly tieBreaker: string
  readonly report: PlacementReport
}

/** Where a VM and the volumes made with it go. */
export interface VmPlacement {
  /** The node; empty if the VM does not fit. */
  readonly node: string
  /** The failover node; empty if no guarantee requires one. */
  readonly standbyNode: string
  /** The reservation on the node; absent if the VM does not fit. */
  readonly reserved: HostReservation | undefined
  /** For each new volume of the demand the places of its replicas; empty when it does not fit. */
  readonly volumes: readonly (readonly PoolLocation[])[]
  /** The tiebreaker node of each volume; empty for none. */
  readonly tiebreakers: readonly string[]
  readonly report: PlacementReport
}

/** What is placed. */
export interface PlacementSubject {
  /** Name of the volume or VM. */
  readonly name: string
  /** Its UUID, or another text that differs from subject to subject: it breaks ties. */
  readonly uid: string
  /** Its labels, which affinities of others may select; absent means none. */
  readonly labels?: Readonly<Record<string, string>>
  /** Set if a Kubernetes object manages it. */
  readonly kubernetes?: object | undefined
}
