// Made of keelson/v1/tenant.proto by `make gen`.
import { type Condition, type ObjectMeta } from './common.ts'

/**
 * What a tenant shares with tenants outside its own tree (itself and those below it). Each level
 * includes the ones before. A child's boundary may be stricter than its parent's, never looser.
 */
export type IsolationLevel = 'None' | 'Network' | 'Host' | 'Storage'

/** Life of a tenant. */
export type TenantPhase = 'Active' | 'Deleting'

/**
 * Amounts of what tenants use. In a quota, what is absent has no bound of its own and is bounded by
 * the nearest ancestor that has one, whose amount it shares; 0 allows none. In a status, an amount
 * is absent where it has no meaning, or no bound.
 */
export interface TenantResources {
  /**
   * Virtual CPUs of machines that are to run, in thousandths, before over-commit. Cozystack's
   * "cpu".
   */
  readonly cpuMillis?: number
  /**
   * Memory of machines that are to run, in bytes, without the hypervisor's overhead. Cozystack's
   * "memory".
   */
  readonly memoryBytes?: number
  /**
   * Sizes of volumes in bytes, each counted once, however many replicas it has. Cozystack's
   * "storage".
   */
  readonly storageBytes?: number
  /** The same by storage class; a class that is left out is absent. */
  readonly classStorageBytes: Readonly<Record<string, number>>
  /** Sizes of snapshots, in bytes. */
  readonly snapshotBytes?: number
  /** Virtual machines, running or not. */
  readonly virtualMachines?: number
  /** Volumes. */
  readonly volumes?: number
  /** Snapshots. */
  readonly snapshots?: number
  /** Networks. */
  readonly networks?: number
  /** Host devices by resource, such as "nvidia.com/TU104GL_Tesla_T4"; one left out is absent. */
  readonly devices: Readonly<Record<string, number>>
  /**
   * Whatever else Kubernetes counts, by its name, such as "pods" or "services.loadbalancers", in
   * units of one or bytes. The tree's sums are checked here, the use by the Kubernetes layer.
   */
  readonly extended: Readonly<Record<string, number>>
  /** Addresses in networks that lead outside: of machines, routers and load balancers. */
  readonly outsideAddresses?: number
}

/** What is wanted of a tenant. */
export interface TenantSpec {
  /** Name of the parent; empty only for the root. Stays as created. */
  readonly parent: string
  /** Most it and those below it may use together. Must fit into what the parent has left. */
  readonly quota: TenantResources
  /** What it shares with others. */
  readonly isolationLevel?: IsolationLevel
  /**
   * Only hosts whose labels match this Kubernetes selector, and the selectors of all ancestors;
   * empty adds nothing. Cozystack's scheduling class becomes one.
   */
  readonly nodeSelector: string
  /**
   * Storage classes it and those below it may use, from those of the parent; empty allows all of
   * them.
   */
  readonly allowedStorageClasses: readonly string[]
  /**
   * Highest VM priority that the tenant's tokens may set. If absent, the parent's applies, and 1000
   * at the root. Only top-level tenants can have a higher one than their parent.
   */
  readonly maxPriority?: number
}

/**
 * A part of a tenant's quota that Kubernetes hands out: a ResourceQuota of its namespace allows that
 * much, so that pods and claims beyond it are refused at their creation.
 */
export interface KubernetesGrant {
  /** Set aside for the namespace, used or not. What is absent has no bound there. */
  readonly granted: TenantResources
  /** What the namespace used of it when last told. */
  readonly used: TenantResources
}

/**
 * Amounts that somebody waits for while namespaces of Kubernetes have them and do not use them:
 * grants leave them out.
 */
export interface HeldBack {
  /** How much. */
  readonly amounts: TenantResources
  /** When nobody waits any more. */
  readonly until: number
}

/** What a tenant uses. */
export interface TenantStatus {
  /** Life of the tenant. */
  readonly phase: TenantPhase
  /** "Ready", and "WithinQuota": false when a quota was lowered below the use. */
  readonly conditions: readonly Condition[]
  /** Names of its ancestors, the root first; empty for the root. */
  readonly ancestors: readonly string[]
  /** What it uses itself. */
  readonly used: TenantResources
  /** What it and all tenants below it use. */
  readonly usedInTree: TenantResources
  /** Sum of the quotas of its children: set aside for them, used or not. */
  readonly reservedForChildren: TenantResources
  /** What it may still use, or give to children, under its own quota and every ancestor's. */
  readonly available: TenantResources
  /** Isolation in force. */
  readonly isolationLevel: IsolationLevel
  /** How many children it has. */
  readonly childCount: number
  /** What its namespace in Kubernetes may use by itself; absent before the first grant. */
  readonly kubernetesGrant?: KubernetesGrant
  /** What is waited for under its own quota; absent if nothing is. */
  readonly heldBack?: HeldBack
}

/** An owner of resources. The root tenant, "root", always exists. */
export interface Tenant {
  /**
   * Identity. The name is the parent's, '-', and one word of a-z and 0-9 that begins with a letter;
   * below the root the word alone. So "tenant-" and the name is the namespace Cozystack would give
   * it, and the tree can be told from the names. At most 56 characters.
   */
  readonly meta: ObjectMeta
  /** What the operator, or the parent's owner, wants. */
  readonly spec: TenantSpec
  /** What is used. */
  readonly status: TenantStatus
}

/** What one tenant used on one day, without those below it: amounts times hours. */
export interface TenantUsage {
  /** Name of the tenant. */
  readonly tenant: string
  /** Day in UTC, such as "2026-12-24". */
  readonly day: string
  /** Virtual CPUs times hours. */
  readonly cpuHours: number
  /** GiB of memory times hours. */
  readonly memoryGibHours: number
  /** GiB of volumes times hours, by storage class; "" for volumes without one. */
  readonly storageGibHours: Readonly<Record<string, number>>
  /** GiB of snapshots times hours. */
  readonly snapshotGibHours: number
  /** Devices times hours, by resource. */
  readonly deviceHours: Readonly<Record<string, number>>
}
