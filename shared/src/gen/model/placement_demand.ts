// Made of keelson/v1/placement_demand.proto by `make gen`.
import type * as words from '../../model/words.ts'
import { type FailureDomainMode } from './storage_class.ts'
import { type StoragePoolKind } from './storage_pool.ts'
import { type TieBreakerMode } from './replication.ts'

/** Whether CPUs are shared. */
export type CpuPolicy = 'Shared' | 'Dedicated'

/** NUMA placement of a VM. */
export type NumaPolicy = 'Any' | 'Single' | 'Spread'

/** Memory encryption that protects a VM from its host. */
export type ConfidentialMode = 'SEV' | 'SEV_ES' | 'SEV_SNP' | 'TDX'

/** Boot firmware. */
export type Firmware = 'Uefi' | 'UefiSecureBoot'

/** The operating system that the virtual hardware is tuned for. */
export type GuestOs = 'Generic' | 'Windows'

/** Whether a rule is required or preferred. */
export type RuleStrength = 'Required' | 'Preferred'

/** Affinity or anti-affinity. */
export type RuleRelation = 'Together' | 'Apart'

/** What an affinity refers to. */
export type AffinityTarget = 'Volume' | 'VirtualMachine' | 'Tenant'

/** Data locality of a VM. */
export type VolumeLocality = 'Preferred' | 'Required' | 'Ignored'

/** A request for passthrough devices of one type. */
export interface DeviceDemand {
  /** Device resource name, such as "nvidia.com/TU104GL_Tesla_T4"; empty if pci_id is set. */
  readonly resource: string
  /**
   * PCI vendor and product ID in lower-case hexadecimal, such as "10de:1eb8"; empty if resource is
   * set.
   */
  readonly pciId: string
  /** How many; 0 means 1. */
  readonly count: number
}

/** CPU, memory and devices of a guest. The node also reserves overhead: see VirtualMachineStatus. */
export interface ComputeDemand {
  /** Virtual CPUs, 1 to 1024. */
  readonly vcpus: number
  /** Whether vCPUs are shared or pinned. */
  readonly cpuPolicy: CpuPolicy
  /** Whether the emulator gets a dedicated CPU of its own besides; needs cpu_policy DEDICATED. */
  readonly isolateEmulatorThread: boolean
  /** Memory the guest sees, in bytes, a multiple of hugepage_size_bytes and of 1 MiB. */
  readonly memoryBytes: number
  /** Size of the pages that back it: 2097152 or 1073741824; 0 for ordinary memory. */
  readonly hugepageSizeBytes: number
  /** NUMA placement. */
  readonly numaPolicy: NumaPolicy
  /** Devices for PCI passthrough. */
  readonly devices: readonly DeviceDemand[]
  /**
   * CPU model: "host-model", "host-passthrough" or a name such as "EPYC-Milan". At
   * creation, "baseline" is replaced by the newest model that all eligible nodes support.
   * Empty takes the cluster's default, which is "host-model" unless SetVmDefaults has changed it.
   */
  readonly cpuModel: string
  /** CPU features the node must have, such as "avx512f". */
  readonly cpuFeatures: readonly string[]
  /** Architecture as in kubernetes.io/arch; empty means amd64. */
  readonly architecture: string
  /** Whether the guest has a TPM. */
  readonly tpm: boolean
  /** Encryption of its memory. */
  readonly confidentialMode?: ConfidentialMode
  /** Whether it has no graphics device. */
  readonly headless: boolean
  /** Boot firmware. */
  readonly firmware?: Firmware
  /** Guest operating system; absent for Linux and others. */
  readonly guestOs?: GuestOs
}

/** Toleration of a taint, as in Kubernetes. */
export interface Toleration {
  /** Key of the taint; empty means every key. */
  readonly key: string
  /** Its value; absent means every value. */
  readonly value?: string
  /** Its effect: "NoSchedule", "PreferNoSchedule" or "NoExecute"; empty means every effect. */
  readonly effect?: words.TaintEffect
}

/** An affinity or anti-affinity rule. Requires names or label_selector. */
export interface AffinityRule {
  /** Kind of the target resources. */
  readonly target: AffinityTarget
  /** Target names. The rule applies to a missing target once it is created. */
  readonly names: readonly string[]
  /** Label selector for the targets; with names, both must match. */
  readonly labelSelector: string
  /** Affinity or anti-affinity. */
  readonly relation: RuleRelation
  /** Node label that names the failure domains; empty means single nodes. */
  readonly failureDomain: string
  /** Whether the rule is required or preferred. */
  readonly strength: RuleStrength
  /** How much a PREFERRED rule counts, above 0; 0 means 1. */
  readonly weight: number
}

/**
 * Membership in a group that is spread or packed. All members state the same rule; a differing one
 * is refused with FAILED_PRECONDITION.
 */
export interface GroupRule {
  /** Name of the group, unique within the tenant; it exists while it has members. */
  readonly name: string
  /** APART spreads the members, TOGETHER packs them. */
  readonly relation: RuleRelation
  /** Node label that names the failure domains; empty means single nodes. */
  readonly failureDomain: string
  /** Whether the rule is required or preferred. */
  readonly strength: RuleStrength
  /** With APART, most members in one domain; 0 means 1. */
  readonly maximumPerDomain: number
}

/** Node selection, tolerations and affinity rules. */
export interface PlacementRules {
  /** Only nodes whose labels match this Kubernetes selector; empty allows all. */
  readonly nodeSelector: string
  /** Only these nodes; empty allows all. */
  readonly nodes: readonly string[]
  /** None of these nodes. */
  readonly excludedNodes: readonly string[]
  /** Tolerated node taints. */
  readonly tolerations: readonly Toleration[]
  /** Affinity and anti-affinity with other volumes, VMs and tenants. */
  readonly affinities: readonly AffinityRule[]
  /** Groups it is a member of. */
  readonly groups: readonly GroupRule[]
  /** Whether it stays where it is: neither rebalancing nor an automatic evacuation moves it. */
  readonly pinned: boolean
}

/** How a volume's replicas are spread over one type of failure domain. */
export interface ReplicaRule {
  /** Node label that names the failure domains. */
  readonly failureDomain: string
  /** How replicas are spread over the domains. */
  readonly mode: FailureDomainMode
  /** With DIFFERENT and PREFER_DIFFERENT, most replicas in one domain; 0 means 1. */
  readonly maximumPerDomain: number
}

/** Placement requirements of a volume. Fields mean the same as in VolumeSpec. */
export interface VolumeDemand {
  /** Usable size in bytes, a multiple of 4096. */
  readonly sizeBytes: number
  /** Storage class whose rules apply; empty for none. */
  readonly storageClass: string
  /** Only pools of this name; empty leaves it to the class. */
  readonly pool: string
  /** Only pools of these kinds; empty leaves it to the class. */
  readonly poolKinds: readonly StoragePoolKind[]
  /** Diskful replicas, 1 to 8; 0 takes the class's number, or 1 without a class. */
  readonly replicas: number
  /** Placement rules. */
  readonly rules: PlacementRules
  /** Rules for spreading replicas over failure domains, in addition to the class's rule. */
  readonly replicaRules: readonly ReplicaRule[]
  /** Ignored: volumes have no tiebreakers. */
  readonly tieBreakerMode: TieBreakerMode
  /** Tenant that pays for it; empty for no tenant. */
  readonly tenant: string
  /** Only encrypted pools. */
  readonly encrypted?: boolean
}

/** Bandwidth reserved for one VM on a network's uplink. */
export interface NetworkReservation {
  /** Name of the network. */
  readonly network: string
  /** Bits per second. Reservations on the same link add up. */
  readonly bitsPerSecond: number
}

/** Placement requirements of a VM and its new volumes, which are placed together. */
export interface VirtualMachineDemand {
  /** CPU, memory and devices. */
  readonly compute: ComputeDemand
  /** Placement rules. */
  readonly rules: PlacementRules
  /** Networks the node must reach. */
  readonly networks: readonly string[]
  /** Existing volumes it uses. */
  readonly volumes: readonly string[]
  /** Volumes to be made with it. */
  readonly newVolumes: readonly VolumeDemand[]
  /** Data locality. */
  readonly volumeLocality: VolumeLocality
  /** Tenant that pays for it; empty for no tenant. */
  readonly tenant: string
  /** Bandwidth to reserve on the node. */
  readonly networkReservations?: readonly NetworkReservation[]
}
