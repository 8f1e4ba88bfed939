/**
 * Placement requests in numeric form. Rules on names, labels and taints are already compiled to
 * node and pool masks, so choosing is only arithmetic.
 */

/** A demand for one resource, in the unit of its column. */
export interface Amount {
  /** Index into `Fleet.columns`. */
  readonly column: number
  readonly amount: number
}

/** How the replicas of a volume must be spread over the failure domains of one label. */
export interface DomainRule {
  /** Each node's domain; -1 for a node without the label. See `Fleet.domainsOf`. */
  readonly domains: Int32Array
  readonly mode: 'Different' | 'PreferDifferent' | 'Same'
  /** Maximum replicas in one domain, for 'Different' and 'PreferDifferent'. */
  readonly maximumPerDomain: number
}

/** A volume that does not exist yet. */
export interface VolumeRequest {
  /** Name, for reports; unique within one request. */
  readonly name: string
  readonly sizeBytes: number
  /** Diskful replicas, each on a different node. */
  readonly replicas: number
  /** 1 for every pool row it may use; undefined allows all. */
  readonly pools: Uint8Array | undefined
  readonly spread: readonly DomainRule[]
  /** Each node's score from preferred rules, where positive favors it; undefined for none. */
  readonly preference: Float64Array | undefined
}

/** Where a VM's failover capacity is reserved. */
export type FailoverMode =
  /** Nowhere: no guarantee asks for it. */
  | 'None'
  /** On a node with a diskful replica of each of the VM's volumes. */
  | 'Replica'
  /** On any node that the VM may run on. */
  | 'Any'

/** How close a VM has to be to the data of its volumes. */
export type Locality = 'Required' | 'Preferred' | 'Ignored'

/** Resources requested on one NUMA cell, or in equal parts on several. */
export interface NumaRequest {
  readonly policy: 'Single' | 'Spread'
  readonly cpuMillis: number
  /** Memory, or hugepages of `pageBytes`. */
  readonly memoryBytes: number
  /** 0 for ordinary memory. */
  readonly pageBytes: number
}

/** A VM to be placed, with the volumes to be created for it. */
export interface VmRequest {
  /** Name, for reports. */
  readonly name: string
  /** The reservation on its node. Unlisted columns are not needed. */
  readonly amounts: readonly Amount[]
  /** 1 for every node row it may run on; undefined allows all. */
  readonly nodes: Uint8Array | undefined
  /** The VM's new volumes, which are placed in the same decision. */
  readonly volumes: readonly VolumeRequest[]
  /** For each existing volume it uses: rows of the nodes with an up-to-date diskful replica. */
  readonly attached: readonly (readonly number[])[]
  readonly locality: Locality
  /** If set, the new volumes should share their nodes, and use these node rows if there are any. */
  readonly together?: readonly number[] | undefined
  readonly failoverMode: FailoverMode
  readonly numa: NumaRequest | undefined
  /** As in `VolumeRequest`. */
  readonly preference: Float64Array | undefined
  /** Breaks ties, so that identical requests do not all go to the first node. */
  readonly seed: number
}

/** The chosen nodes and pools for a VM and its new volumes. */
export interface PlacementChoice {
  /** Node row. */
  readonly node: number
  /** Row of its failover node; -1 for none. */
  readonly failoverNode: number
  /** For each new volume the pool rows of its replicas, in order. */
  readonly pools: readonly (readonly number[])[]
  /** The lower, the better; comparable within one request only. */
  readonly cost: number
}
