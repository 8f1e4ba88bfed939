// Made of keelson/v1/node.proto by `make gen`.
import type * as words from '../../model/words.ts'
import { type Condition, type ObjectMeta } from './common.ts'
import { type NodeReplication } from './replication.ts'

/** Liveness of a host's agent, from its session with the coordinator. */
export type NodePhase = 'Pending' | 'Online' | 'Offline'

/** A taint of a host, as in Kubernetes. */
export interface Taint {
  /** Key, with the syntax of a label key; unique among the taints of a host with the same effect. */
  readonly key: string
  /** Value; may be empty. */
  readonly value: string
  /**
   * "NoSchedule" keeps new work away, "PreferNoSchedule" does if there is room elsewhere,
   * "NoExecute" keeps new work away too; what is there already stays until it is moved.
   */
  readonly effect: words.TaintEffect
}

/** What the operator wants of a host. */
export interface NodeSpec {
  /** Whether new replicas and virtual machines may be placed here. */
  readonly schedulable: boolean
  /**
   * Name of the hardware profile the host should match; empty if none. Whether it does is the
   * condition "Conformant".
   */
  readonly profile: string
  /** What keeps work away that does not put up with it. */
  readonly taints?: readonly Taint[]
}

/** Countable resources of a host. */
export interface NodeResources {
  /** Logical CPUs, in thousandths. */
  readonly cpuMillis: number
  /** Memory in bytes. */
  readonly memoryBytes: number
  /** Bytes over all storage pools. */
  readonly storageBytes: number
}

/** Somebody's word that a host which does not answer is off: nothing on it runs or writes. */
export interface OffConfirmation {
  /** When it was given. */
  readonly confirmedAt: number
  /** Who gave it, such as "user/ada". */
  readonly actor: string
  /** Why they know; may be empty. */
  readonly reason: string
  /** Since when the host was silent: the word is about that absence only. */
  readonly offlineSince: number
}

/** What the pods of a host ask for together. */
export interface PodUse {
  /** CPU time, in thousandths of a logical CPU. */
  readonly cpuMillis: number
  /** Memory in bytes. */
  readonly memoryBytes: number
}

/** What was seen of a host. */
export interface NodeStatus {
  /** Liveness. */
  readonly phase: NodePhase
  /** Further observed facts, "Ready" above all. */
  readonly conditions: readonly Condition[]
  /** Everything the host has. */
  readonly capacity?: NodeResources
  /** What is left for tenants after the reserve of the host itself. */
  readonly allocatable?: NodeResources
  /** Version of the agent. */
  readonly agentVersion: string
  /** Address the agent's session comes from. */
  readonly address: string
  /** Last heartbeat; kept in the coordinator's memory only, absent after its restart. */
  readonly lastSeenAt?: number
  /** Generation of the desired state the coordinator has for the host. */
  readonly desiredGeneration: number
  /** Generation of the desired state the agent has stored and carried out. */
  readonly appliedGeneration: number
  /** What the host can do, one word each: "file", "drbd", "kvm", "openvswitch", "zfs", "lvm-thin". */
  readonly capabilities: readonly string[]
  /** Operating system's name and kernel release, such as "Debian GNU/Linux 12, Linux 6.1.0-25". */
  readonly os: string
  /** Whether the agent is a simulator without real hardware. */
  readonly simulated: boolean
  /** Boot id of the running kernel; changes with each reboot. */
  readonly bootId: string
  /** What replication can do here; absent where the agent drives none. */
  readonly replication?: NodeReplication
  /** When its last session ended; absent while it has one. */
  readonly offlineSince?: number
  /** Somebody's word that it is off; absent as soon as its agent is heard again. */
  readonly confirmedOff?: OffConfirmation
  /** What pods of Kubernetes have there; machines get the rest. Absent where nobody reports it. */
  readonly podUse?: PodUse
  /** IP address for snapshot transfers and offline moves; absent if the agent is too old for them. */
  readonly transferAddress?: string
}

/** A host that runs a Keelson agent. */
export interface Node {
  /**
   * Identity; labels such as topology.kubernetes.io/zone and topology.kubernetes.io/rack are
   * failure domains.
   */
  readonly meta: ObjectMeta
  /** What the operator wants. */
  readonly spec: NodeSpec
  /** What was seen. */
  readonly status: NodeStatus
}

/** What is taken, as parts of what there is; more than 1 where more is promised than there is. */
export interface NodeUse {
  /** Memory that machines and pods have. */
  readonly memory: number
  /** CPU time that they have. */
  readonly cpu: number
  /** Written in the pools. */
  readonly poolWritten: number
  /** Promised by the pools, of what they may promise. */
  readonly poolPromised: number
  /** Memory there is for machines, in bytes. */
  readonly memoryBytes: number
  /** Size of the pools in bytes. */
  readonly poolBytes: number
  /** What the pools may promise in all, in bytes. */
  readonly promisableBytes: number
}

/** A disk as it is seen from outside. */
export interface BaySummary {
  /** Bay; empty for a disk inside. */
  readonly slot: string
  /** Whether it is failing. */
  readonly failing: boolean
}

/** A host in a few numbers. */
export interface NodeSummary {
  /** Its name. */
  readonly name: string
  /** Liveness. */
  readonly phase: NodePhase
  /** Whether new work may be placed there. */
  readonly schedulable: boolean
  /** What is wrong with it in one word, such as "DiskFailing"; empty if nothing is. */
  readonly trouble: string
  /** Why, as a sentence. */
  readonly message: string
  /** Parts that are taken. */
  readonly use: NodeUse
  /** Machines that run or have their place there. */
  readonly machineCount: number
  /** Copies of volumes there. */
  readonly replicaCount: number
  /** Wear of its most worn disk in percent; absent if no disk tells. */
  readonly wearPercent?: number
  /** Temperature of the air that it takes in, in degrees Celsius; absent if it does not tell. */
  readonly inletCelsius?: number
  /** Power it takes in watts; absent if it does not tell. */
  readonly powerWatts?: number
  /** Its disks in order of their bays. */
  readonly bays: readonly BaySummary[]
}

/** The hosts of a failure domain together. */
export interface DomainSummary {
  /** Value of the label. */
  readonly domain: string
  /** How many hosts there are. */
  readonly nodeCount: number
  /** How many of them are not online. */
  readonly offlineCount: number
  /** How many need a person, those that are not online included. */
  readonly troubledCount: number
  /** Parts that are taken. */
  readonly use: NodeUse
  /** Power they take in watts, as far as they tell; absent if none does. */
  readonly powerWatts?: number
  /** The hosts in order of name, if they were asked for. */
  readonly nodes: readonly NodeSummary[]
}

/** One thing that leaves a host. */
export interface DrainStep {
  /** What, such as "volume/data" or "vm/web". */
  readonly subject: string
  /** Host it goes to. */
  readonly toNode: string
  /** Bytes to copy. */
  readonly copyBytes: number
}

/** One thing that cannot leave a host. */
export interface DrainBlocker {
  /** What, such as "volume/data". */
  readonly subject: string
  /** Why, with what would help. */
  readonly reason: string
}

/** Hosts that have their turn together. */
export interface MaintenanceStep {
  /** Their names. */
  readonly nodes: readonly string[]
  /** What keeps them from it, one sentence each; empty if nothing does. */
  readonly reasons: readonly string[]
  /** Volumes that have several copies, and only one that is up to date meanwhile. */
  readonly exposedVolumes: readonly string[]
  /** Bytes to copy before. */
  readonly copyBytes: number
  /** As long as such things took lately, in milliseconds; absent when there were none. */
  readonly durationMs?: number
}
