/** What a backup keeps of an app besides its volume. Stored data: only add optional fields. */
export interface SavedApp {
  readonly spec: Readonly<Record<string, unknown>>
  readonly passwords: Readonly<Record<string, string>>
  /** The keys of `spec.users` when the passwords were stored. */
  readonly users: readonly string[]
  /** Of the saved volume. */
  readonly storageClass?: string | undefined
  readonly filesystem?: string | undefined
}

/** Annotation with the restore that has created an object. */
export const RESTORED_BY = 'apps.keelson.io/restored-by'
