/** The Grafana dashboard for tenants. */

import type { Dashboard } from './dashboard.ts'
import {
  EXPECT_ZERO,
  FEW,
  lines,
  orZero,
  stat,
  type TableColumn,
  table,
  topSeries,
} from './panels.ts'
import { FULL } from './queries.ts'

/** Part of its quota that each tenant uses, with those below it. */
function share(resource: string): string {
  const of = (what: string) =>
    `max by (tenant, resource) (keelson_tenant_${what}{resource=~"${resource}"})`

  return `${of('used_in_tree')} / (${of('quota')} > 0)`
}

const column = (resource: string): TableColumn => {
  return { ...FULL, query: `max by (tenant) (${share(resource)})`, isBar: true }
}

const used = (resource: string) =>
  topSeries(10, `max by (tenant) (keelson_tenant_used{resource="${resource}"})`)

/** What tenants use, beside what they may. */
export const tenants: Dashboard = {
  uid: 'keelson-tenants',
  title: 'tenants',
  description: 'Quota usage by tenant.',
  rows: [
    [
      4,
      stat('Tenants', 'count(count by (tenant) (keelson_tenant_used_in_tree))'),
      stat('At quota', orZero(`count(max by (tenant) (${share('.+')}) >= 1)`), {
        colours: EXPECT_ZERO,
      }),
      stat('At 90% of quota', orZero(`count(max by (tenant) (${share('.+')}) >= 0.9)`), {
        colours: FEW,
      }),
      stat('Virtual CPUs', 'sum(keelson_tenant_used{resource="cpuMillis"}) / 1000'),
      stat('Memory', 'sum(keelson_tenant_used{resource="memoryBytes"})', { unit: 'bytes' }),
      stat('Storage', 'sum(keelson_tenant_used{resource="storageBytes"})', { unit: 'bytes' }),
    ],
    [
      12,
      table('Quota usage, including descendant tenants', {
        labels: { tenant: 'Tenant' },
        query: 'count by (tenant) (keelson_tenant_quota)',
        order: ['-Highest'],
        columns: {
          Highest: column('.+'),
          CPU: column('cpuMillis'),
          Memory: column('memoryBytes'),
          Storage: column('storageBytes'),
          Snapshots: column('snapshotBytes'),
          VMs: column('virtualMachines'),
          'Anything else': column('(classStorageBytes|devices|extended)/.*'),
        },
      }),
    ],
    [
      8,
      lines('Top tenants by vCPUs', { '{{tenant}}': `(${used('cpuMillis')}) / 1000` }),
      lines('Top tenants by memory', { '{{tenant}}': used('memoryBytes') }, { unit: 'bytes' }),
      lines('Top tenants by storage', { '{{tenant}}': used('storageBytes') }, { unit: 'bytes' }),
    ],
  ],
}
