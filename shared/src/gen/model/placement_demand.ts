// Made of keelson/v1/placement_demand.proto by `make gen`.
import type * as words from '../../model/words.ts'
import { type FailureDomainMode } from './storage_class.ts'
import { type StoragePoolKind } from './storage_pool.ts'
import { type TieBreakerMode } from './replication.ts'

/** Whether CPUs are shared. */
export type CpuPolicy = 'Shared' | 'Dedicated'

/** How a machine lies on a host's NUMA nodes. */
export type NumaPolicy = 'Any' | 'Single' | 'Spread'

/** Encryption of a machine's memory against its host. */
export type ConfidentialMode = 'SEV' | 'SEV_ES' | 'SEV_SNP' | 'TDX'

/** What a guest starts from. */
export type Firmware = 'Uefi' | 'UefiSecureBoot'

/** Whether a rule binds. */
export type RuleStrength = 'Required' | 'Preferred'

/** How things stand to each other. */
export type RuleRelation = 'Together' | 'Apart'

/** What an affinity refers to. */
export type AffinityTarget = 'Volume' | 'VirtualMachine' | 'Tenant'

/** How close a machine is to the data of its volumes. */
export type VolumeLocality = 'Preferred' | 'Required' | 'Ignored'

/** Host devices of one sort, given to the guest as a whole. */
export interface DeviceDemand {
  /**
   * Name of the sort as the operator publishes it, such as "nvidia.com/TU104GL_Tesla_T4"; empty if
   * pci_id tells it.
   */
  readonly resource: string
  /**
   * PCI vendor and product id in lower-case hexadecimal, such as "10de:1eb8"; empty if resource
   * tells it.
   */
  readonly pciId: string
  /** How many; 0 means 1. */
  readonly count: number
}

/**
 * CPU, memory and devices the guest of a machine gets. The host sets aside more: see
 * VirtualMachineStatus.
 */
export interface ComputeDemand {
  /** Virtual CPUs, 1 to 1024. */
  readonly vcpus: number
  /** Whether they are shared. */
  readonly cpuPolicy: CpuPolicy
  /** Whether the emulator gets a dedicated CPU of its own besides; needs cpu_policy DEDICATED. */
  readonly isolateEmulatorThread: boolean
  /** Memory the guest sees, in bytes, a multiple of hugepage_size_bytes and of 1 MiB. */
  readonly memoryBytes: number
  /** Size of the pages that back it: 2097152 or 1073741824; 0 for ordinary memory. */
  readonly hugepageSizeBytes: number
  /** How it lies on NUMA nodes. */
  readonly numaPolicy: NumaPolicy
  /** Host devices given to the guest. */
  readonly devices: readonly DeviceDemand[]
  /**
   * CPU model: "host-model", "host-passthrough" or a name such as "EPYC-Milan"; empty means
   * "host-model". A machine that is created with "baseline" gets the name of the newest model that all
   * hosts can be on which it may live.
   */
  readonly cpuModel: string
  /** CPU features the host must have, such as "avx512f". */
  readonly cpuFeatures: readonly string[]
  /** Architecture as in kubernetes.io/arch; empty means amd64. */
  readonly architecture: string
  /** Whether the guest has a TPM. */
  readonly tpm: boolean
  /** Encryption of its memory. */
  readonly confidentialMode?: ConfidentialMode
  /** Whether it has no graphics device. */
  readonly headless: boolean
  /** What the guest starts from. */
  readonly firmware?: Firmware
}

/** A taint that is put up with, as in Kubernetes. */
export interface Toleration {
  /** Key of the taint; empty means every key. */
  readonly key: string
  /** Its value; absent means every value. */
  readonly value?: string
  /** Its effect: "NoSchedule", "PreferNoSchedule" or "NoExecute"; empty means every effect. */
  readonly effect?: words.TaintEffect
}

/** How something stands to others. Without names and label_selector it is refused. */
export interface AffinityRule {
  /** What kind of things the others are. */
  readonly target: AffinityTarget
  /** Their names; one that does not exist yet binds from its creation on. */
  readonly names: readonly string[]
  /** Or a Kubernetes selector over their labels; with names, both must match. */
  readonly labelSelector: string
  /** Together or apart. */
  readonly relation: RuleRelation
  /** Node label that names the failure domains; empty means single hosts. */
  readonly failureDomain: string
  /** Whether it binds. */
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
  /** Node label that names the failure domains; empty means single hosts. */
  readonly failureDomain: string
  /** Whether it binds. */
  readonly strength: RuleStrength
  /** With APART, most members in one domain; 0 means 1. */
  readonly maximumPerDomain: number
}

/** Where something may live and beside what, whatever its size. */
export interface PlacementRules {
  /** Only hosts whose labels match this Kubernetes selector; empty allows all. */
  readonly nodeSelector: string
  /** Only these hosts; empty allows all. */
  readonly nodes: readonly string[]
  /** None of these hosts. */
  readonly excludedNodes: readonly string[]
  /** Taints of hosts it puts up with. */
  readonly tolerations: readonly Toleration[]
  /** How it stands to other volumes, machines and tenants. */
  readonly affinities: readonly AffinityRule[]
  /** Groups it is a member of. */
  readonly groups: readonly GroupRule[]
  /** Whether it stays where it is: neither rebalancing nor an automatic evacuation moves it. */
  readonly pinned: boolean
}

/** How the replicas of one volume stand to one sort of failure domain. */
export interface ReplicaRule {
  /** Node label that names the failure domains. */
  readonly failureDomain: string
  /** How they stand to them. */
  readonly mode: FailureDomainMode
  /** With DIFFERENT and PREFER_DIFFERENT, most replicas in one domain; 0 means 1. */
  readonly maximumPerDomain: number
}

/**
 * What of a volume decides where it can live. What VolumeSpec has under the same name means the
 * same there.
 */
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
  /** Where it may live. */
  readonly rules: PlacementRules
  /** How its replicas stand to failure domains, besides the rule of the class. */
  readonly replicaRules: readonly ReplicaRule[]
  /** Whether it gets a tie-breaker. */
  readonly tieBreakerMode: TieBreakerMode
  /** Tenant that pays for it; empty for the operator. */
  readonly tenant: string
}

/** Part of the links by which a network leaves a host, kept for one machine. */
export interface NetworkReservation {
  /** Name of the network. */
  readonly network: string
  /** Bits per second. Several parts of one link add up. */
  readonly bitsPerSecond: number
}

/**
 * What of a virtual machine decides where it can live, its new volumes included: all of it is one
 * decision.
 */
export interface VirtualMachineDemand {
  /** CPU, memory and devices. */
  readonly compute: ComputeDemand
  /** Where it may live. */
  readonly rules: PlacementRules
  /** Networks the host must reach. */
  readonly networks: readonly string[]
  /** Existing volumes it uses. */
  readonly volumes: readonly string[]
  /** Volumes to be made with it. */
  readonly newVolumes: readonly VolumeDemand[]
  /** How close it is to their data. */
  readonly volumeLocality: VolumeLocality
  /** Tenant that pays for it; empty for the operator. */
  readonly tenant: string
  /** Parts of links that its host has to keep for it. */
  readonly networkReservations?: readonly NetworkReservation[]
}
