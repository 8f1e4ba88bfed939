/** `keelson tenant`: manage tenants, their quotas and usage. */
import { defineNoun } from '../../noun/index.ts'
import { text, toggle } from '../../verb/index.ts'
import { create } from './create.ts'
import { tenantKind } from './kind.ts'
import { quota } from './quota.ts'
import { usage } from './usage.ts'

/** The noun. */
export const tenant = defineNoun(
  'manage tenants, quotas and usage',
  {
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
      summary: 'delete a tenant that has no children and owns nothing',
      flags: {
        force: toggle('delete even if managed by a Kubernetes cluster that no longer exists'),
      },
    },
    manifest: { spec: 'completed', defaults: { quota: {} } },
  },
  [create, quota, usage],
)
