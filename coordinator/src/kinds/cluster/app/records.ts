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
  /** What its pods and claims take, by quota key, and since when. Absent if nothing. */
  readonly using?: { readonly amounts: Readonly<Record<string, number>>; readonly since: number }
}

/** An app's metered usage in one month, without its present period. */
export interface MonthlyAppUsage {
  /** "tenant-shop/Postgres/db", or "other" for the apps past a month's limit. */
  readonly app: string
  readonly tenant: string
  readonly tenantCreatedAt: number
  /** Amount times milliseconds, by day and quota key. */
  readonly days: Readonly<Record<string, Readonly<Record<string, number>>>>
}

declare module '../../../state/records.ts' {
  interface RecordTypes {
    readonly managedApp: AppRecord
    readonly managedAppUsage: MonthlyAppUsage
  }
}
