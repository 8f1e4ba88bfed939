/** What the coordinator stores of a managed app, so that it can back the app up by itself. */
import type { ObjectMeta } from '@keelson/shared/model'

/** The API never shows this record. */
export interface AppRecord {
  /** The name is the app's ID, and the UID that of its Kubernetes object. */
  readonly meta: ObjectMeta
  /** The spec and passwords, as JSON that only the Kubernetes layer interprets. */
  readonly definition: string
  /** The volumes of its claims. */
  readonly volumeUids: readonly string[]
  /** Its kind can start from one volume. */
  readonly savesData?: true
  /** That volume, once the app has had one. */
  readonly dataVolume?: { readonly name: string; readonly uid: string }
  /** It keeps no data. */
  readonly isStateless?: true
}

declare module '../../../state/records.ts' {
  interface RecordTypes {
    readonly managedApp: AppRecord
  }
}
