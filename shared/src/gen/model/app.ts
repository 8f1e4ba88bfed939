// Made of keelson/v1/app.proto by `make gen`.
import { type Condition, type KubernetesObject, type ObjectMeta } from './common.ts'

/** Progress of an app. */
export type AppPhase = 'Ready' | 'Deleting' | 'Progressing' | 'Blocked'

/** Progress of a component of a bundle. */
export type ComponentState = 'Ready' | 'Suspended' | 'Waiting' | 'Starting' | 'Failed'

/** Status of an app. */
export interface AppStatus {
  /** Current phase. */
  readonly phase: AppPhase
  /** Current conditions, including Ready. */
  readonly conditions: readonly Condition[]
  /** Running version, such as "18.1"; empty if unknown. */
  readonly version: string
  /** Requested storage, such as "2 × 10Gi"; empty if unknown. */
  readonly storage: string
  /** Completion time of the last successful backup; absent if there is none. */
  readonly lastBackupAt?: number
  /**
   * Service endpoints, such as "postgres-db-rw.tenant-shop.svc". Lists omit ports and external
   * addresses.
   */
  readonly endpoints: readonly string[]
  /** Names of the Secrets with the app's credentials. */
  readonly secrets: readonly string[]
  /** Kubernetes objects generated for the app; empty in lists. */
  readonly objects: readonly KubernetesObject[]
  /**
   * How the app's kind is tested: "Tested" with its real operator and servers, "Simulated" or
   * "Untested"; absent if its definition does not say.
   */
  readonly testStatus?: string
  /** Directory in the app's bucket that receives its backups and write-ahead log; absent without one. */
  readonly archive?: string
  /** Earliest point in time that this archive can restore; absent until it has a base backup. */
  readonly recoverableSince?: number
}

/** An instance of a managed app. */
export interface App {
  /** Its name, unique among those of its kind in a namespace. `kubernetes` says which object it is. */
  readonly meta: ObjectMeta
  /**
   * Desired state as a JSON object with the fields of the app's kind; empty unless requested from
   * GetApp.
   */
  readonly spec: string
  /** Observed state. */
  readonly status: AppStatus
}

/** An available kind of managed app. */
export interface AppKind {
  /** Its name, such as "Postgres". */
  readonly kind: string
  /** One-sentence description. */
  readonly description: string
  /** Whether tenant tokens may create apps of this kind; otherwise only administrators can. */
  readonly forTenants: boolean
  /** OpenAPI 3 schema of the spec, as JSON; empty in lists. */
  readonly schema: string
  /** Example spec as JSON; empty in lists. */
  readonly example: string
}

/** A component of a bundle, which is a chart that Flux has installed. */
export interface BundleComponent {
  /** Its name, such as "cert-manager". */
  readonly name: string
  /** Kubernetes namespace. */
  readonly namespace: string
  /** Version of its chart. */
  readonly version: string
  /** Current phase. */
  readonly state: ComponentState
  /** Why it fails, or what it waits for; may be empty. */
  readonly message: string
}

/** One entry of a Secret. */
export interface AppSecretEntry {
  /** Its key, such as the name of a user. */
  readonly key: string
  /** The value; base64-encoded if it is not text. */
  readonly value: string
}
