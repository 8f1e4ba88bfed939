// Made of keelson/v1/common.proto by `make gen`.

/** Status of a condition. */
export type ConditionStatus = 'True' | 'False' | 'Unknown'

/** What happened to a resource in a watch. */
export type WatchType = 'Added' | 'Modified' | 'Deleted' | 'Bookmark'

/** Reference to a Kubernetes object. */
export interface KubernetesObject {
  /** Its kind, such as "VMInstance". */
  readonly kind: string
  /** Its namespace; empty if its kind has none. */
  readonly namespace: string
  /** Resource name. */
  readonly name: string
  /**
   * Kubernetes UID, which distinguishes recreated objects of the same name.
   * Empty after a restore, which leaves it to the Kubernetes layer to create the object.
   */
  readonly uid: string
  /** For a VMInstance, its spec and those of its VMDisks as JSON. Backups include it. */
  readonly manifest?: string
}

/**
 * Identity and bookkeeping of one resource. Written by the coordinator only, except name and
 * labels, which its creator chooses.
 */
export interface ObjectMeta {
  /**
   * DNS label (RFC 1123: a-z, 0-9, '-', at most 63 characters), unique within its kind and tenant.
   * It is "tenant/name" if the name alone would not identify the resource for the caller. Requests
   * accept both forms.
   */
  readonly name: string
  /** UUID given at creation; a deleted and recreated name has another. */
  readonly uid: string
  /** Owning tenant; absent for resources without one. */
  readonly tenant?: string
  /** Key/value pairs for selection, with Kubernetes' syntax for keys and values. */
  readonly labels: Readonly<Record<string, string>>
  /** Counts the changes of spec, from 1. */
  readonly generation: number
  /** Store revision of the last change of the resource. */
  readonly resourceVersion: number
  /** When the resource was created. */
  readonly createdAt: number
  /** When deletion was requested. The resource disappears once every node has removed it. */
  readonly deletionRequestedAt?: number
  /** Kubernetes object that manages the resource's spec; absent if it is managed through this API. */
  readonly kubernetes?: KubernetesObject
  /**
   * The name to store: requests accept it, and its meaning does not depend on other resources. It
   * is "tenant/name", or "/name" without a tenant, for kinds that tenants can own, "node/name" for
   * pools and bridges, and otherwise the name. Output only.
   */
  readonly qualifiedName?: string
}

/** One observed fact about a resource, as in Kubernetes. */
export interface Condition {
  /** Name in CamelCase, such as "Ready"; unique within the resource. */
  readonly type: string
  /** Whether it holds. */
  readonly status: ConditionStatus
  /** Machine-readable reason in CamelCase. */
  readonly reason: string
  /** Human-readable explanation. */
  readonly message: string
  /** When status last changed. */
  readonly lastTransitionAt: number
}

/**
 * The volumes and snapshots that a request deletes, at once or through its operation. A dry run
 * names the same ones. Scheduled snapshots that are taken while the operation runs can follow.
 */
export interface Deletions {
  /** Names of the volumes. */
  readonly volumes: readonly string[]
  /** Names of the volume snapshots, including those that are part of a VM snapshot. */
  readonly snapshots: readonly string[]
}

/** One consequence of a request. */
export interface Effect {
  /** Kind and ID of the affected resource, such as "floating-ip/shop/www". */
  readonly subject: string
  /** What happens, for a person. */
  readonly message: string
  /** Reason of the finding that follows unless another request prevents it; empty for none. */
  readonly finding: string
}

/** What a request does to routes, and to resources that it does not name. A dry run has the same. */
export interface Effects {
  /** The first 100. */
  readonly items: readonly Effect[]
}
