/** `keelson tenant`: manage tenants, their quotas and usage. */
import { defineNoun, deleteVerb } from '../../noun/index.ts'
import type { Resource } from '../../resource/index.ts'
import { defineGroup, text, toggle } from '../../verb/index.ts'
import { confirm } from './confirm.ts'
import { create } from './create.ts'
import { withCascade } from './delete.ts'
import { tenantKind } from './kind.ts'
import { kubeconfig } from './kubeconfig.ts'
import { quota } from './quota.ts'
import { resume, suspend } from './suspend.ts'
import { usage } from './usage.ts'

const definition: Resource<'Tenant'> = {
  resource: 'Tenant',
  kind: tenantKind,
  example: 'shop',
  list: {
    filters: {
      ancestor: text('name', 'only descendants of this tenant', { complete: 'tenant' }),
    },
    examples: ['tenant list', 'tenant list --ancestor shop -o json'],
  },
  remove: {
    flags: {
      force: toggle('delete even if managed by a Kubernetes cluster that no longer exists'),
    },
  },
  manifest: { spec: 'completed', defaults: { quota: {} } },
}

/** `keelson usage`. */
export const usageNoun = defineGroup('usage', "report tenants' resource usage", [usage])

export const tenant = defineNoun('manage tenants and their quotas', definition, [
  create,
  quota,
  defineGroup('kubeconfig', "give access to a tenant's Kubernetes namespace", [kubeconfig]),
  suspend,
  resume,
  confirm,
  withCascade(deleteVerb(definition)),
])
