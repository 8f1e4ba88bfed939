/** Defines the dialogs for existing tenants, such as changing a quota and deleting. */
import type { Tenant } from '@keelson/shared/model'
import { callApi, deleteTenant, updateTenant } from '@keelson/shared/web'
import { cli } from '../forms/index.ts'
import type { Action } from './action.ts'
import { sameResource, sameSpec } from './preconditions.ts'
import { applyFormToQuota, quotaFields } from './quota.ts'

export const TENANT_ACTIONS: readonly Action<Tenant>[] = [
  {
    title: 'Change quota',
    done: 'has its new quota',
    method: 'UpdateTenant',
    commandOf: ({ meta }, { cpus, machines, memory, storage }) => {
      const limits = { cpu: cpus, memory, storage, vms: machines }
      const unbounded = Object.entries(limits).flatMap(([name, value]) => (value ? [] : name))
      return cli('tenant update', [meta.name], { ...limits, unbounded })
    },
    isElsewhere: true,
    isForOne: true,
    fieldsOf: (tenants) => tenants.flatMap(({ spec }) => quotaFields(spec.quota)),
    async run({ meta, spec }, values, dryRun) {
      const changed = { ...spec, quota: applyFormToQuota(spec.quota, values) }
      await callApi(updateTenant, { name: meta.name, spec: changed, dryRun, ...sameSpec(meta) })
      return "fits within the parent's quota; existing resources are kept"
    },
  },
  {
    title: 'Delete',
    done: 'is deleted',
    method: 'DeleteTenant',
    commandOf: ({ meta }) => cli('tenant delete', [meta.name]),
    isElsewhere: true,
    async run({ meta }, _, dryRun) {
      await callApi(deleteTenant, { name: meta.name, dryRun, ...sameResource(meta) })
      return 'owns nothing'
    },
  },
]
