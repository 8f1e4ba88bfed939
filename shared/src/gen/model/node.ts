// Made of keelson/v1/node.proto by `make gen`.
import type * as words from '../../model/words.ts'
import { type Condition, type ObjectMeta } from './common.ts'
import { type NodeReplication } from './replication.ts'

/** Liveness of a node's agent, from its session with the coordinator. */
export type NodePhase = 'Pending' | 'Online' | 'Offline'

/** Power state of a node, according to its BMC. */
export type NodePowerState = 'Unknown' | 'On' | 'Off'

/** A change of a node's power. */
export type NodePowerAction = 'On' | 'Off' | 'Cycle'

/** A taint of a node, as in Kubernetes. */
export interface Taint {
  /** Key, with the syntax of a label key; unique among the taints of a node with the same effect. */
  readonly key: string
  /** Value; may be empty. */
  readonly value: string
  /**
   * "NoSchedule" and "NoExecute" block new placements; "PreferNoSchedule" avoids the node if
   * another has capacity. Nothing is evicted.
   */
  readonly effect: words.TaintEffect
}

/** Desired state of a node. */
export interface NodeSpec {
  /** Whether new replicas and virtual machines may be placed here. */
  readonly schedulable: boolean
  /**
   * Name of the hardware profile the node should match; empty if none. Whether it does is the
   * condition "Conformant".
   */
  readonly profile: string
  /** Taints, which repel VMs and replicas that do not tolerate them. */
  readonly taints?: readonly Taint[]
  /** Whether the node only votes in etcd: it gets no VMs, replicas or NAT gateways. */
  readonly witness?: boolean
}

/** Countable resources of a node. */
export interface NodeResources {
  /** Logical CPUs, in thousandths. */
  readonly cpuMillis: number
  /** Memory in bytes. */
  readonly memoryBytes: number
  /** Bytes over all storage pools. */
  readonly storageBytes: number
}

/** Manual fencing: a confirmation that an unreachable node is powered off. */
export interface OffConfirmation {
  /** Time of the request. */
  readonly confirmedAt: number
  /** Who confirmed it, such as "user/ada". */
  readonly actor: string
  /** How it was verified; may be empty. */
  readonly reason: string
  /** Start of the outage to which the confirmation applies. */
  readonly offlineSince: number
}

/** Total resource requests of a node's pods. */
export interface PodUse {
  /** CPU time, in thousandths of a logical CPU. */
  readonly cpuMillis: number
  /** Memory in bytes. */
  readonly memoryBytes: number
}

/** The result of the latest contact with a node's BMC. */
export interface NodePower {
  /** Power state. The node cannot be fenced while it is Unknown. */
  readonly state: NodePowerState
  /** An ipmi:// or redfish:// URL. */
  readonly bmcAddress: string
  /** Names of the fencers that are configured for the node. */
  readonly fencers: readonly string[]
  /** Whether automatic fencing is enabled. */
  readonly automatic: boolean
  /** Why a fencer cannot use the BMC; empty if all can. */
  readonly problem: string
  /** Why the node is not fenced although it is Offline; otherwise empty. */
  readonly notFencedReason: string
  /** When a user powered the node on; absent once its agent has reconnected. */
  readonly poweredOnAt?: number
}

/** The hypervisor of a node, according to libvirt and a test guest. */
export interface NodeHypervisor {
  /** "kvm", or "qemu" for emulation; empty if libvirt cannot run VMs. */
  readonly accelerator: string
  /** Why the node cannot run VMs on KVM, with the remedy; empty if it can. */
  readonly problem: string
  /** CPU models that libvirt lists as usable. */
  readonly cpuModels: readonly string[]
  /** CPU features that guests can have, in libvirt's names. */
  readonly cpuFeatures: readonly string[]
}

/** Observed state of a node. */
export interface NodeStatus {
  /** Liveness. */
  readonly phase: NodePhase
  /** Current conditions, including "Ready". */
  readonly conditions: readonly Condition[]
  /** Total resources of the node. */
  readonly capacity?: NodeResources
  /** Resources available to tenants after the host reservation. */
  readonly allocatable?: NodeResources
  /** Version of the agent. */
  readonly agentVersion: string
  /** Address the agent's session comes from. */
  readonly address: string
  /** Last heartbeat; kept in the coordinator's memory only, absent after its restart. */
  readonly lastSeenAt?: number
  /** Generation of the desired state the coordinator has for the node. */
  readonly desiredGeneration: number
  /** Generation of the desired state the agent has stored and carried out. */
  readonly appliedGeneration: number
  /** What the node can do, one word each: "file", "drbd", "kvm", "openvswitch", "zfs", "lvm-thin". */
  readonly capabilities: readonly string[]
  /** Operating system's name and kernel release, such as "Debian GNU/Linux 12, Linux 6.1.0-25". */
  readonly os: string
  /** Whether the agent is a simulator without real hardware. */
  readonly simulated: boolean
  /** Boot id of the running kernel; changes with each reboot. */
  readonly bootId: string
  /** DRBD capabilities; absent if the node has no DRBD support. */
  readonly replication?: NodeReplication
  /** When its last session ended; absent while it has one. */
  readonly offlineSince?: number
  /** Manual fencing confirmation; cleared when the agent or a DRBD device reconnects. */
  readonly confirmedOff?: OffConfirmation
  /** Resources requested by Kubernetes pods, which are unavailable to VMs; absent if not reported. */
  readonly podUse?: PodUse
  /** IP address for snapshot transfers and offline moves; absent until the agent has reported one. */
  readonly transferAddress?: string
  /** Power and BMC state; absent if no fencer is configured for the node. */
  readonly power?: NodePower
  /**
   * Set while the node is in maintenance mode. Until this time, its replicas are not rebuilt on
   * other nodes. The mode itself lasts until the node is restored or uncordoned.
   */
  readonly maintenanceUntil?: number
  /** UIDs of the VMs that ran here when maintenance mode began, and have yet to move back. */
  readonly displacedVmUids?: readonly string[]
  /** What libvirt offers VMs; absent if the agent has not reported it. */
  readonly hypervisor?: NodeHypervisor
}

/** A node that runs a Keelson agent. */
export interface Node {
  /**
   * Identity; labels such as topology.kubernetes.io/zone and topology.kubernetes.io/rack are
   * failure domains.
   */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: NodeSpec
  /** Observed state. */
  readonly status: NodeStatus
}

/** Utilization as fractions of capacity; above 1 when overcommitted. */
export interface NodeUse {
  /** Share of memory allocated to VMs and pods. */
  readonly memory: number
  /** Share of CPU allocated to VMs and pods. */
  readonly cpu: number
  /** Share of pool space that is written. */
  readonly poolWritten: number
  /** Provisioned share of pool capacity, including overcommit. */
  readonly poolPromised: number
  /** Memory available for VMs, in bytes. */
  readonly memoryBytes: number
  /** Size of the pools in bytes. */
  readonly poolBytes: number
  /** Total provisionable pool capacity, in bytes. */
  readonly promisableBytes: number
}

/** Summary of one drive bay. */
export interface BaySummary {
  /** Bay; empty for an internal disk. */
  readonly slot: string
  /** Whether it is failing. */
  readonly failing: boolean
}

/** Summary of one node. */
export interface NodeSummary {
  /** Resource name. */
  readonly name: string
  /** Liveness. */
  readonly phase: NodePhase
  /** Whether the node is schedulable. */
  readonly schedulable: boolean
  /** What is wrong with it in one word, such as "DiskFailing"; empty if nothing is. */
  readonly trouble: string
  /** Human-readable explanation. */
  readonly message: string
  /** Resource utilization. */
  readonly use: NodeUse
  /** Number of VMs placed on the node. */
  readonly machineCount: number
  /** Number of replicas on the node. */
  readonly replicaCount: number
  /** Wear of its most worn disk in percent; absent if no disk reports it. */
  readonly wearPercent?: number
  /** Inlet temperature in degrees Celsius; absent if not reported. */
  readonly inletCelsius?: number
  /** Power draw in watts; absent if not reported. */
  readonly powerWatts?: number
  /** Its disks in order of their bays. */
  readonly bays: readonly BaySummary[]
  /** Whether it is in maintenance mode. */
  readonly inMaintenance?: boolean
}

/** The nodes of a failure domain together. */
export interface DomainSummary {
  /** Value of the label. */
  readonly domain: string
  /** How many nodes there are. */
  readonly nodeCount: number
  /** Number of nodes that are not online. */
  readonly offlineCount: number
  /** Number of nodes that need attention, including offline ones. */
  readonly troubledCount: number
  /** Resource utilization. */
  readonly use: NodeUse
  /** Total reported power draw in watts; absent if no node reports it. */
  readonly powerWatts?: number
  /** The nodes in order of name, if they were requested. */
  readonly nodes: readonly NodeSummary[]
}

/** One move of a drain. */
export interface DrainStep {
  /** Resource, such as "volume/data" or "vm/web". */
  readonly subject: string
  /** Target node. */
  readonly toNode: string
  /** Bytes to copy. */
  readonly copyBytes: number
  /** Names the disks whose copies need their full size in a thin pool. */
  readonly warning?: string
}

/** A resource that cannot be moved off a node. */
export interface DrainBlocker {
  /** Resource, such as "volume/data". */
  readonly subject: string
  /** Reason and suggested fix. */
  readonly reason: string
}

/** Nodes that are maintained at the same time. */
export interface MaintenanceStep {
  /** Node names. */
  readonly nodes: readonly string[]
  /** Blockers; empty if there are none. */
  readonly reasons: readonly string[]
  /** Replicated volumes left with one up-to-date replica during this step. */
  readonly exposedVolumes: readonly string[]
  /** Bytes to copy before. */
  readonly copyBytes: number
  /** Estimated duration in milliseconds, based on recent runs; absent if there were none. */
  readonly durationMs?: number
}
