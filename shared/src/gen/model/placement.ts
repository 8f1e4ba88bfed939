// Made of keelson/v1/placement.proto by `make gen`.
import { type NodeVerdict, type PlacementReport } from './placement_report.ts'
import { type VirtualMachineDemand, type VolumeDemand } from './placement_demand.ts'
import { type Tolerance } from './cluster.ts'

/** What happens to a volume or VM. The higher, the worse. */
export type ImpactKind = 'Restarts' | 'RedundancyReduced' | 'RedundancyLost' | 'Stops' | 'Unavailable' | 'DataLost'

/** What happens when admission would break a guarantee. */
export type GuaranteeMode = 'Off' | 'Warn' | 'Enforce'

/** Method of a move. */
export type MoveKind = 'Migrate' | 'Restart' | 'Replica' | 'AddReplica'

/** Goal of a rebalance. */
export type RebalanceObjective = 'Spread' | 'Capacity' | 'Load' | 'Wear'

/** Lifecycle phase of a rebalance. */
export type RebalancePhase = 'Running' | 'Pausing' | 'Paused' | 'Done'

/** Lifecycle phase of a move. */
export type MovePhase = 'Waiting' | 'Running' | 'Done' | 'Skipped' | 'Failed'

/** What a policy applies to. The narrower wins: tenant, its ancestors, class, cluster. */
export type PolicyScope = 'Cluster' | 'StorageClass' | 'Tenant'

/** How to treat a node that lacks a failure domain label. */
export type MissingLabelAction = 'Refuse' | 'Warn'

/** Result of one filter for one node. */
export interface FilterResult {
  /** Name of the filter. */
  readonly filter: string
  /** Whether the node passes it. */
  readonly passed: boolean
  /** Human-readable reason. */
  readonly reason: string
}

/** Why a node was not chosen, filter by filter. */
export interface WhyNot {
  /** The node's verdict. */
  readonly verdict: NodeVerdict
  /** Every filter, also those after the first that rejected it. */
  readonly filters: readonly FilterResult[]
  /** The answer in one sentence: what it lacks, or by how much it scored less than the chosen. */
  readonly summary: string
}

/** A VM or volume size to count. */
export interface Flavor {
  /** Name in the answer, such as "4cpu,16GiB,100GiB,r2". */
  readonly name: string
  /** Requirements of one instance. */
  readonly demand: { readonly type: 'VirtualMachine'; readonly virtualMachine: VirtualMachineDemand } | { readonly type: 'Volume'; readonly volume: VolumeDemand }
}

/** A count and what limits it. */
export interface CapacityCount {
  /** Number placed in the simulation. */
  readonly count: number
  /** Proven upper bound for any placement. */
  readonly upperBound: number
  /**
   * What runs out first: "vcpus", "memory", "hugepages", "storage", "devices", "links",
   * "domains" or "quota".
   */
  readonly bindingResource: string
  /** Human-readable summary. */
  readonly summary: string
}

/** How many fit into one failure domain. */
export interface DomainCapacity {
  /** Value of the label; empty for nodes without it. */
  readonly domain: string
  /** How many, and what limits it. */
  readonly capacity: CapacityCount
}

/** How many of one flavor fit. */
export interface FlavorCapacity {
  /** Name of the flavor. */
  readonly flavor: string
  /** Count without failover reserve. */
  readonly now: CapacityCount
  /** Count with reserve for the loss of any one node (N+1). */
  readonly withNodeLoss: CapacityCount
  /** Count with reserve for the loss of any one failure domain. */
  readonly withDomainLoss: CapacityCount
  /** now, split by the failure domain of the VM (of the first replica for a volume), by name. */
  readonly domains: readonly DomainCapacity[]
}

/** One failure domain. */
export interface FailureDomain {
  /** Node label, such as topology.kubernetes.io/rack. */
  readonly label: string
  /** Its value, such as "a". */
  readonly value: string
}

/** Nodes to add. */
export interface AddNodes {
  /** Name of the hardware profile they match. */
  readonly profile: string
  /** How many; 0 means 1. */
  readonly count: number
  /** Their labels. */
  readonly labels: Readonly<Record<string, string>>
}

/** VMs or volumes to place. */
export interface PlaceFlavor {
  /** Requirements of one instance. */
  readonly flavor: Flavor
  /** How many; 0 means 1. */
  readonly count: number
}

/** What happens to one volume or VM. */
export interface Impact {
  /** Affected resource, such as "vm/web". */
  readonly subject: string
  /** What happens. */
  readonly kind: ImpactKind
  /** Human-readable reason. */
  readonly reason: string
}

/** Number of impacts of one kind. */
export interface ImpactCount {
  /** What happens. */
  readonly kind: ImpactKind
  /** Number of affected volumes or VMs. */
  readonly count: number
}

/** A resource shortage. */
export interface Shortage {
  /**
   * What: "memory_bytes", "storage_bytes", "cpu_millis", "hugepage_bytes", "link_bits_per_second", or a
   * device's resource.
   */
  readonly resource: string
  /** Where, such as "rack=b" or "pool nvme"; empty for the whole cluster. */
  readonly where: string
  /** How much more is needed, in the unit the resource's name ends with; a count for devices. */
  readonly missing: number
}

/** One move. */
export interface Move {
  /** Number within its list, from 1. */
  readonly number: number
  /** Method of the move. */
  readonly kind: MoveKind
  /** What moves, such as "volume/data". */
  readonly subject: string
  /** Source node; empty for ADD_REPLICA. */
  readonly fromNode: string
  /** Source pool; empty for a VM. */
  readonly fromPool: string
  /** Target node. */
  readonly toNode: string
  /** Target pool; empty for a VM. */
  readonly toPool: string
  /** Bytes it copies: of the replica, or of the memory of a live VM. */
  readonly copiedBytes: number
  /** By how much it lowers the imbalance. */
  readonly gain: number
  /** Why, as a human-readable sentence. */
  readonly reason: string
  /** Numbers of moves that must end before it begins, so that no rule is broken on the way. */
  readonly after: readonly number[]
}

/**
 * A failover guarantee: after the loss of failure domains, every VM fits on the remaining nodes,
 * and every replicated volume keeps an up-to-date replica and quorum.
 */
export interface Guarantee {
  /** Node label that names the failure domains; empty means single nodes (N+1). */
  readonly failureDomain: string
  /** How many domains may be lost at once; 0 means 1. */
  readonly losses: number
  /** What happens when admission would break it. */
  readonly mode: GuaranteeMode
}

/** Whether a guarantee holds for domains that are lost together. */
export interface GuaranteeCheck {
  /** The guarantee. */
  readonly guarantee: Guarantee
  /** The domains lost together, by their values (names of nodes without a label). */
  readonly domains: readonly string[]
  /** Whether it holds. */
  readonly holds: boolean
  /** The proof as a human-readable sentence, such as "the largest of 31 VMs still fits in n9". */
  readonly summary: string
  /** What would break; at most 20 unless full was requested. */
  readonly breaks: readonly Impact[]
  /** Number of resources that would break. */
  readonly breakCount: number
  /** Missing resources. */
  readonly shortages: readonly Shortage[]
  /**
   * VMs that have capacity elsewhere, but restart only after manual fencing. This does not affect
   * `holds`. Set only by VerifyGuarantees.
   */
  readonly manualFailoverCount?: number
  /**
   * VMs outside the guarantee that stop, such as pinned or unreplicated ones. This does not affect
   * `holds`. Set only by VerifyGuarantees.
   */
  readonly unprotectedCount?: number
  /** Volumes that lose their only replica; absent for none. This does not affect `holds`. */
  readonly unreplicatedCount?: number
  /**
   * What the loss takes down besides `breaks`: VMs, volumes, snapshots, gateways and apps. Set only by
   * VerifyGuarantees, for one domain of a cluster that the cluster status evaluates.
   */
  readonly forecast?: Tolerance
}

/** What one step would do. */
export interface WhatIfResult {
  /** The outcome as a human-readable sentence. */
  readonly summary: string
  /** What it does to volumes and VMs, the worst first; at most 100 unless full was requested. */
  readonly impacts: readonly Impact[]
  /** How many there are of each kind, those left out above included. */
  readonly impactCounts: readonly ImpactCount[]
  /** Missing resources, if anything cannot be placed. */
  readonly shortages: readonly Shortage[]
  /** What would be moved or copied, in order; at most 100 unless full was requested. */
  readonly moves: readonly Move[]
  /** How many moves there are. */
  readonly moveCount: number
  /** Bytes they copy. */
  readonly copiedBytes: number
  /** Guarantees that no longer hold once all moves are done. */
  readonly brokenGuarantees: readonly GuaranteeCheck[]
  /** For a placement step: the report for its last instance. */
  readonly report?: PlacementReport
  /**
   * For a failure in the first step: what it takes down although capacity and replicas suffice, such
   * as VMs that nothing restarts, snapshots, gateways and apps.
   */
  readonly forecast?: Tolerance
}

/** A planned sequence of rebalance moves. */
export interface RebalancePlan {
  /** Plan ID for ApplyRebalance. */
  readonly id: string
  /** Goal of the rebalance. */
  readonly objective: RebalanceObjective
  /** Moves in an order in which every intermediate state keeps every rule. */
  readonly moves: readonly Move[]
  /** Bytes all of them copy. */
  readonly copiedBytes: number
  /** Imbalance before, by the objective's measure; lower is better, 0 is perfect. */
  readonly imbalanceBefore: number
  /** Imbalance after all moves. */
  readonly imbalanceAfter: number
  /** The plan as a human-readable sentence. */
  readonly summary: string
  /** Store revision it is based on. */
  readonly resourceVersion: number
  /** When the plan expires unless it is applied. */
  readonly expiresAt?: number
}

/** A time of day with its own bandwidth. */
export interface BandwidthWindow {
  /** First minute of the day, UTC, 0 to 1439. */
  readonly startMinute: number
  /** Minute of the day it ends before, UTC; not above start_minute means on the next day. */
  readonly endMinute: number
  /** Maximum bytes copied per second; 0 starts no move in the window. */
  readonly bandwidthBytesPerSecond: number
}

/** Concurrency and bandwidth limits of a rebalance. 0 uses the policy's limit. */
export interface RebalanceLimits {
  /** Maximum concurrent moves from or to one node. */
  readonly movesPerNode: number
  /** Maximum concurrent moves from or to one failure domain. */
  readonly movesPerDomain: number
  /** Node label of those domains; empty means topology.kubernetes.io/rack. */
  readonly failureDomain: string
  /** Maximum bytes copied per second over the whole cluster outside the windows. */
  readonly bandwidthBytesPerSecond: number
  /** Times of day with another bandwidth; the first that matches counts. */
  readonly windows: readonly BandwidthWindow[]
}

/** Progress of a move. */
export interface MoveStatus {
  /** Number of the move in the plan. */
  readonly number: number
  /** Lifecycle phase of the move. */
  readonly phase: MovePhase
  /** Bytes copied so far. */
  readonly copiedBytes: number
  /** Why it waits, was skipped or failed. */
  readonly message: string
}

/** A plan being carried out. */
export interface Rebalance {
  /** Name of its operation; progress and cancelling go through OperationService. */
  readonly operation: string
  /** The plan. */
  readonly plan: RebalancePlan
  /** Lifecycle phase of the rebalance. */
  readonly phase: RebalancePhase
  /** Limits in force. */
  readonly limits: RebalanceLimits
  /** How far each move is, in order of number. */
  readonly moves: readonly MoveStatus[]
}

/**
 * Placement limits and preferences. Absent fields are inherited from the wider scope. Of several
 * guarantees for one failure domain, the strictest applies.
 */
export interface PlacementPolicy {
  /** What it applies to. */
  readonly scope: PolicyScope
  /** Name of the class or tenant; empty for the cluster. */
  readonly name: string
  /** Counts its changes, from 1. Set by the coordinator. */
  readonly version: number
  /** When this version was set. Set by the coordinator. */
  readonly updatedAt?: number
  /** Weight of each score part by name; finite and not negative, 0 switches the part off. */
  readonly weights: Readonly<Record<string, number>>
  /** Failover guarantees. */
  readonly guarantees: readonly Guarantee[]
  /** CPU overcommit in percent (400 = four vCPUs per logical CPU), at least 100. */
  readonly cpuOvercommitPercent?: number
  /** Percentage of a pool's data space to keep physically free, 0 to 99. */
  readonly minFreeDataPercent?: number
  /** Percentage of a thin pool's metadata space to keep free, 0 to 99. */
  readonly minFreeMetadataPercent?: number
  /**
   * A pool gets no new replicas once one of its disks has used more than this percentage of its
   * rated endurance; 0 means no limit.
   */
  readonly maxWearPercent?: number
  /** Nodes without a domain label. */
  readonly missingLabelAction?: MissingLabelAction
  /** Rebalance limits; allowed only in the cluster policy. */
  readonly rebalanceLimits?: RebalanceLimits
}
