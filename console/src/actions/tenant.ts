/** Defines the dialogs for existing tenants, such as changing a quota and deleting. */
import type { Tenant } from '@keelson/shared/model'
import { deleteTenant, updateTenant } from '@keelson/shared/web'
import type { Action } from './action.ts'
import { sameResource, sameSpec } from './preconditions.ts'
import { applyFormToQuota, quotaFields } from './quota.ts'
import { specChanges } from './spec-changes.ts'

export const TENANT_ACTIONS: readonly Action<Tenant>[] = [
  {
    title: 'Change quota',
    done: 'has its new quota',
    method: 'UpdateTenant',
    isElsewhere: true,
    isForOne: true,
    fieldsOf: (tenants) => tenants.flatMap(({ spec }) => quotaFields(spec.quota)),
    async run({ meta, spec }, values, { send }) {
      const changed = { ...spec, quota: applyFormToQuota(spec.quota, values) }
      await send(updateTenant, {
        name: meta.name,
        ...specChanges(spec, changed),
        ...sameSpec(meta),
      })

      return "fits within the parent's quota; existing resources are kept"
    },
  },
  {
    title: 'Delete',
    done: 'is deleted',
    method: 'DeleteTenant',
    isElsewhere: true,
    async run({ meta }, _, { send }) {
      await send(deleteTenant, { name: meta.name, ...sameResource(meta) })
      return 'owns nothing'
    },
  },
]
