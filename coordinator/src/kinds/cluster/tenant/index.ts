/** Tenants: a tree of resource owners, with their quotas and usage. */
import type { KubernetesObject, Tenant, TenantResources, TenantSpec } from '@keelson/shared/model'
import type { Labels } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideGrantQuota, decideHoldBack } from './grant.ts'
import { tenants } from './resource.ts'
import { decideResumeTenant, decideSuspendTenant } from './suspension.ts'
import { decideMakeTenants, decideUpdateTenant } from './tenant.ts'
import { decideRecordTraffic, type TrafficCounters, type TrafficSample } from './traffic.ts'
import { decideRecordUsage, type MonthlyUsage } from './usage.ts'

declare module '../../../state/records.ts' {
  interface RecordTypes {
    /** Stored without the usage totals of its status, which are derived. */
    readonly tenant: Tenant & {
      /**
       * Whether a request created the tenant, or confirmed one that existed. Absent for the root
       * and in data of releases before 0.6.0, which also created tenants implicitly.
       */
      readonly origin?: 'Created' | 'Confirmed'
      /** Set while a cascading deletion runs. */
      readonly deletion?: {
        readonly deleteBackups: boolean
        readonly force: boolean
        /** The number of resources when the deletion started. */
        readonly total: number
      }
    }
    /** By the UID of a VM or router. */
    readonly trafficCounters: TrafficCounters
    /** By `<tenant>/<month>`. */
    readonly tenantUsage: MonthlyUsage
  }
}

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateTenant: {
      readonly name: string
      readonly labels: Labels
      readonly spec: TenantSpec
      readonly kubernetes?: KubernetesObject
    }
    readonly UpdateTenant: {
      readonly name: string
      readonly setLabels: Labels
      readonly removeLabels: readonly string[]
      /** The whole new spec. */
      readonly spec?: TenantSpec
      readonly kubernetes?: KubernetesObject
      /** Accepts a tenant that was created implicitly. */
      readonly confirm?: boolean
      /** 0 skips the version check. */
      readonly expectedResourceVersion: number
    }
    readonly DeleteTenant: {
      readonly name: string
      /** Deletes the tenant even if Kubernetes manages it. */
      readonly force: boolean
    }
    readonly SuspendTenant: {
      readonly name: string
      readonly reason: string
      readonly stopVms: boolean
    }
    readonly ResumeTenant: { readonly name: string }
    /** Creates the root tenant, and the missing tenants that data of earlier releases refers to. */
    readonly MakeTenants: {
      readonly tenants: readonly { readonly name: string; readonly uid: string }[]
    }
    readonly GrantQuota: {
      readonly tenant: string
      readonly enforced: TenantResources
      readonly used: TenantResources
    }
    readonly HoldBackQuota: {
      readonly tenant: string
      /** A quota key, as returned by `amountsOf`. */
      readonly key: string
      readonly amount: number
      /** How long the amount is held back for the waiting request. */
      readonly forMs: number
    }
    readonly RecordTraffic: { readonly samples: readonly TrafficSample[] }
    readonly RecordTenantUsage: { readonly tenants: readonly string[] }
  }
}

export const tenant = defineKind({
  resource: tenants,
  decisions: {
    UpdateTenant: decideUpdateTenant,
    SuspendTenant: decideSuspendTenant,
    ResumeTenant: decideResumeTenant,
    MakeTenants: decideMakeTenants,
    GrantQuota: decideGrantQuota,
    HoldBackQuota: decideHoldBack,
    RecordTraffic: decideRecordTraffic,
    RecordTenantUsage: decideRecordUsage,
  },
})
