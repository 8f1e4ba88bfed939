// Made of keelson/layer/v1/layer.proto by `make gen`.

/** Why something is not done. */
export interface LayerRefusal {
  /** gRPC status code, 1 to 16. */
  readonly code: number
  /** Why, for a person. */
  readonly message: string
  /** Further lines, such as what helps. */
  readonly lines: readonly string[]
}

/** What an attempt to create a restored app has come to. */
export interface AppRestoreResult {
  /** Name of the restore's operation. */
  readonly operation: string
  /** The attempt will be repeated. */
  readonly isWaiting: boolean
  /** Why the app was not created; empty if it was. After a failure, none of its objects is left. */
  readonly message: string
  /** Name of the claim that has the restored volume; empty without one. */
  readonly claim: string
  /** UID of that claim. */
  readonly claimUid: string
}

/** An app to create from a backup. */
export interface AppRestore {
  /** Name of the restore's operation. */
  readonly operation: string
  /** Such as "tenant-shop/Postgres/db". */
  readonly app: string
  /** Labels of its object. */
  readonly labels: Readonly<Record<string, string>>
  /** As in ReportAppRequest. */
  readonly definition: string
  /** UID of the volume with its data; empty if the backup has none. */
  readonly volumeUid: string
  /** A tenant has asked for it, and may not create every kind. */
  readonly isForTenant: boolean
}

/** The oldest failure of a controller. */
export interface ControllerFailure {
  /** Name of the controller, such as "log outputs". */
  readonly controller: string
  /** The object and the cause. */
  readonly message: string
  /** How long every attempt has failed. */
  readonly failingSeconds: number
}
