/** Tenants: a tree of owners, and what each may use. */
import type { KubernetesObject, Tenant, TenantResources, TenantSpec } from '@keelson/shared/model'
import type { Labels } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideGrantQuota, decideHoldBack } from './grant.ts'
import { tenants } from './resource.ts'
import { decideCreateTenant, decideMakeTenants, decideUpdateTenant } from './tenant.ts'
import { decideRecordUsage, type MonthlyUsage } from './usage.ts'

declare module '../../../state/records.ts' {
  interface RecordTypes {
    /** With the sums of its status left out: they are derived. */
    readonly tenant: Tenant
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
      /** 0 does not check. */
      readonly expectedResourceVersion: number
    }
    readonly DeleteTenant: {
      readonly name: string
      /** Also if Kubernetes manages it. */
      readonly force: boolean
    }
    /** Creates the root tenant and the tenants that volumes and VMs name. */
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
      /** As `amountsOf` names it. */
      readonly key: string
      readonly amount: number
      /** How long it is waited for. */
      readonly forMs: number
    }
    readonly RecordTenantUsage: { readonly tenants: readonly string[] }
  }
}

/** The kind. */
export const tenant = defineKind({
  resource: tenants,
  decisions: {
    CreateTenant: decideCreateTenant,
    UpdateTenant: decideUpdateTenant,
    MakeTenants: decideMakeTenants,
    GrantQuota: decideGrantQuota,
    HoldBackQuota: decideHoldBack,
    RecordTenantUsage: decideRecordUsage,
  },
})
