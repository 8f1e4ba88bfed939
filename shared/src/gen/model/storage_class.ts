// Made of keelson/v1/storage_class.proto by `make gen`.
import type * as words from '../../model/words.ts'
import { type StoragePoolKind } from './storage_pool.ts'
import { type ReplicationPolicy } from './replication.ts'
import { type ObjectMeta } from './common.ts'

/** How replicas are spread over failure domains. */
export type FailureDomainMode = 'Different' | 'PreferDifferent' | 'Same'

/** Which nodes may use a replicated volume. */
export type VolumeAccess = 'Local' | 'Remote'

/** I/O limits of one disk, for reads and writes together. */
export interface DiskLimits {
  /** Operations per second; 0 for no limit. */
  readonly iops: number
  /** Bytes per second; 0 for no limit. */
  readonly bytesPerSecond: number
}

/** The rules of a class. */
export interface StorageClassSpec {
  /** Diskful replicas of each volume, 1 to 8. */
  readonly replicas: number
  /** Only pools of this name; empty allows every name. */
  readonly pool: string
  /** Only pools of these kinds; empty allows every kind. */
  readonly poolKinds: readonly StoragePoolKind[]
  /** Only pools whose labels match this Kubernetes selector; empty allows every pool. */
  readonly poolSelector: string
  /** Node label that names failure domains; empty means topology.kubernetes.io/rack. */
  readonly failureDomain: string
  /** How replicas are spread over the domains; defaults to PREFER_DIFFERENT. */
  readonly failureDomainMode: FailureDomainMode
  /** How the volumes are replicated; absent leaves everything to the defaults. */
  readonly replication?: ReplicationPolicy
  /** File system a new volume gets: "ext4" or "xfs"; empty for none. */
  readonly filesystem?: words.Filesystem
  /** Limits for each volume of the class while it is a VM's disk. Changes apply to running VMs. */
  readonly vmDiskLimits?: DiskLimits
  /** Use only encrypted pools. It cannot be turned off while a volume uses the class. */
  readonly encrypted?: boolean
  /** Which nodes may attach the volumes; absent means LOCAL. A change ends no attachment. */
  readonly access?: VolumeAccess
}

/** A named set of rules, chosen by volumes. */
export interface StorageClass {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** The rules. */
  readonly spec: StorageClassSpec
}
