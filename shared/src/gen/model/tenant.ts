// Made of keelson/v1/tenant.proto by `make gen`.
import { type Condition, type ObjectMeta } from './common.ts'

/**
 * What a tenant shares with tenants outside its own tree (itself and its descendants). Each level
 * includes the ones before. A child's boundary may be stricter than its parent's, never looser.
 */
export type IsolationLevel = 'None' | 'Network' | 'Host' | 'Storage'

/** Lifecycle phase of a tenant. */
export type TenantPhase = 'Active' | 'Deleting'

/**
 * Resource amounts for quotas and usage. In a quota, an absent amount shares the limit of the
 * nearest ancestor that sets one, and 0 allows none. In a status, an absent amount is unlimited or
 * does not apply.
 */
export interface TenantResources {
  /** Virtual CPUs of VMs that are to run, in thousandths, before over-commit. Cozystack's "cpu". */
  readonly cpuMillis?: number
  /**
   * Memory of VMs that are to run, in bytes, without the hypervisor's overhead. Cozystack's
   * "memory".
   */
  readonly memoryBytes?: number
  /**
   * Sizes of volumes in bytes, each counted once, however many replicas it has. Cozystack's
   * "storage".
   */
  readonly storageBytes?: number
  /** Volume sizes in bytes by storage class. */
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
  /** Node devices by resource, such as "nvidia.com/TU104GL_Tesla_T4"; one left out is absent. */
  readonly devices: Readonly<Record<string, number>>
  /**
   * Other Kubernetes quota resources, such as "pods" or "services.loadbalancers", as counts or
   * bytes. The coordinator checks the totals in the hierarchy, and the Kubernetes layer enforces
   * usage.
   */
  readonly extended: Readonly<Record<string, number>>
  /** Floating IPs, and addresses of VMs, routers and load balancers on external networks. */
  readonly outsideAddresses?: number
  /** Data of backups in all targets, in bytes before compression and deduplication. */
  readonly backupBytes?: number
  /** IPv6 /64 prefixes from the routed ranges of external networks. */
  readonly routedPrefixes?: number
}

/** Desired state of a tenant. */
export interface TenantSpec {
  /**
   * Name of the parent, whose tokens reach everything that this tenant owns; empty only for the
   * root. A request may omit it if it is the caller's own tenant, or "root" for a cluster-wide
   * token. Immutable.
   */
  readonly parent: string
  /** Quota for the tenant and its descendants. Must fit within the parent's remaining quota. */
  readonly quota: TenantResources
  /** Isolation from other tenants. */
  readonly isolationLevel?: IsolationLevel
  /**
   * Only nodes whose labels match this Kubernetes selector, and the selectors of all ancestors;
   * empty adds nothing. Cozystack's scheduling class becomes one.
   */
  readonly nodeSelector: string
  /**
   * Storage classes it and its descendants may use, from those of the parent; empty allows all of
   * them.
   */
  readonly allowedStorageClasses: readonly string[]
  /**
   * Highest VM priority that the tenant's tokens may set. If absent, the parent's applies, and 1000
   * at the root. Only top-level tenants can have a higher one than their parent.
   */
  readonly maxPriority?: number
  /**
   * Bandwidth limit for each direction of each VM interface on a Keelson network, in bits per second;
   * 0 for none. The lowest limit of the interface, its tenant and their ancestors applies.
   */
  readonly interfaceLimitBitsPerSecond?: number
}

/**
 * A part of a tenant's quota that Kubernetes hands out: a ResourceQuota of its namespace allows that
 * much, so that pods and claims beyond it are refused at their creation.
 */
export interface KubernetesGrant {
  /** Amounts reserved for the namespace, used or not. Absent amounts are unlimited. */
  readonly granted: TenantResources
  /** Last reported usage of the namespace. */
  readonly used: TenantResources
}

/** Unused quota that is withheld from Kubernetes namespaces because a pending request needs it. */
export interface HeldBack {
  /** Withheld amounts. */
  readonly amounts: TenantResources
  /** When the hold expires. */
  readonly until: number
}

/** While a tenant is suspended, its tokens can only read, and its own schedules do not run. */
export interface TenantSuspension {
  /** The tenant that was suspended. */
  readonly tenant: string
  /** When it began. */
  readonly since: number
  /** Shown to the tenant's users. */
  readonly reason: string
  /** Whether this suspension or an ancestor's keeps the tenant's VMs stopped. */
  readonly stopVms: boolean
}

/** Observed state and usage of a tenant. */
export interface TenantStatus {
  /** Lifecycle phase of the tenant. */
  readonly phase: TenantPhase
  /** "Ready", and "WithinQuota": false when a quota was lowered below the use. */
  readonly conditions: readonly Condition[]
  /** Names of its ancestors, the root first; empty for the root. */
  readonly ancestors: readonly string[]
  /** Usage excluding descendants. */
  readonly used: TenantResources
  /** Usage including descendants. */
  readonly usedInTree: TenantResources
  /** Sum of the quotas of its children: set aside for them, used or not. */
  readonly reservedForChildren: TenantResources
  /** Remaining quota, considering the limits of all ancestors. */
  readonly available: TenantResources
  /** Isolation in force. */
  readonly isolationLevel: IsolationLevel
  /** How many children it has. */
  readonly childCount: number
  /** Quota granted to the tenant's Kubernetes namespace; absent before the first grant. */
  readonly kubernetesGrant?: KubernetesGrant
  /** Quota being reclaimed for pending requests; absent if there is none. */
  readonly heldBack?: HeldBack
  /** Its own suspension, or else the nearest ancestor's; absent if it is not suspended. */
  readonly suspension?: TenantSuspension
}

/** An owner of resources. The root tenant, "root", always exists. */
export interface Tenant {
  /**
   * Identity. The name is the parent's, '-', and one word of a-z and 0-9 that begins with a letter;
   * below the root the word alone. So "tenant-" and the name is the namespace Cozystack would give
   * it, and the tree can be told from the names. At most 56 characters.
   */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: TenantSpec
  /** Observed state and usage. */
  readonly status: TenantStatus
}

/** What a cascading deletion removes. */
export interface TenantDeletionPlan {
  /** The first 1000 resources in order of deletion, such as "vm/shop/web". */
  readonly resources: readonly string[]
  /** Number of all resources, including tenants. */
  readonly resourceCount: number
  /** Number of backups that go to the administrator instead. */
  readonly keptBackupCount: number
}

/** Resource-hours of one tenant on one day, excluding its descendants. */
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
  /** Floating IPs and other addresses on external networks times hours. */
  readonly externalAddressHours?: number
  /** GiB of backup data, before compression, times hours. */
  readonly backupGibHours?: number
  /** Bytes that its VMs sent on Keelson networks, to any destination. */
  readonly sentBytes?: number
  /** Bytes that its VMs received on Keelson networks. */
  readonly receivedBytes?: number
  /** Bytes that its NAT gateways, and its VMs' interfaces on external networks, sent there. */
  readonly externalSentBytes?: number
  /** Bytes that the same received from external networks. */
  readonly externalReceivedBytes?: number
  /** With by_app, the app that the row is for, such as "tenant-shop/Postgres/db". */
  readonly app?: string
}
