/** The definition of the tenant list, which forms a tree when sorted by name. */
import type { Tenant } from '@keelson/shared/model'
import { getTenant, type ListTenantsResponse, listTenants } from '@keelson/shared/web'
import { CREATE_TENANT, TENANT_ACTIONS } from '../../actions/index.ts'
import { Bar, State } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { type ListDefinition, selectionHref } from '../resource-list/index.ts'
import { CPU, MEMORY, type ResourceUsage, resourceUsage, STORAGE } from './amounts.ts'
import { TenantDetail } from './detail.tsx'
import { tenantStatusLabel } from './state.ts'

/** The list of tenants. In order of their names it is their tree. */
export const TENANTS: ListDefinition<Tenant, ListTenantsResponse, undefined> = {
  page: 'tenants',
  title: 'Tenants',
  noun: 'tenant',
  command: 'tenant',
  source: { method: listTenants, rowsOf: ({ tenants }) => tenants, on: ['tenant', 'volume', 'vm'] },
  grammar: {
    is: { over: { title: 'Over their quota', where: 'status.conditions.reason=QuotaLowered' } },
    fields: { parent: 'spec.parent', below: 'status.ancestors' },
  },
  placeholder: 'Filter: name, is:over, below:shop',
  // The root is above all of them, wherever its name stands.
  where: ['spec.parent!='],
  beside: Root,
  orderBy: 'meta.name',
  columns: [
    {
      title: 'Tenant',
      width: 'minmax(170px, 1.2fr)',
      kind: 'strong',
      by: 'meta.name',
      cell: ({ meta, status }) => (
        <span class="branch" style={{ '--depth': Math.max(0, status.ancestors.length - 1) }}>
          <span title={meta.name}>{meta.name}</span>
        </span>
      ),
    },
    {
      title: 'State',
      width: '118px',
      cell: (tenant) => {
        const [tone, word] = tenantStatusLabel(tenant)
        return <State tone={tone}>{word}</State>
      },
    },
    {
      title: 'CPUs',
      width: 'minmax(150px, 1fr)',
      by: '-status.usedInTree.cpuMillis',
      cell: (tenant) => <Use of={resourceUsage(tenant, CPU)} />,
    },
    {
      title: 'Memory',
      width: 'minmax(150px, 1fr)',
      by: '-status.usedInTree.memoryBytes',
      cell: (tenant) => <Use of={resourceUsage(tenant, MEMORY)} />,
    },
    {
      title: 'Volumes',
      width: 'minmax(150px, 1fr)',
      by: '-status.usedInTree.storageBytes',
      cell: (tenant) => <Use of={resourceUsage(tenant, STORAGE)} />,
    },
  ],
  narrowCount: 3,
  useNotes: () => undefined,
  actions: TENANT_ACTIONS,
  create: CREATE_TENANT,
  sumOf: () => '',
  detail: TenantDetail,
  picked: new Map(),
}

/** What all tenants use together. */
function Root() {
  const answer = useQuery(getTenant, { name: 'root' }, { on: ['tenant', 'volume', 'vm'] })
  const root = answer.value?.tenant
  if (!root) return null

  const amounts = [CPU, MEMORY, STORAGE].map((resource) => resourceUsage(root, resource))
  return (
    <a class="chip" href={selectionHref('tenants', 'root')}>
      All tenants together:{' '}
      {amounts.map(({ shown, title, used = 0 }) => (
        <span key={title}>
          <b>{shown(used)}</b> {title === 'CPUs' ? title : title.toLowerCase()}
        </span>
      ))}
    </a>
  )
}

/** What is used of a quota, and what is set aside for children besides. */
function Use({
  of: { left, quota, reserved = 0, shown, used = 0 },
}: {
  readonly of: ResourceUsage
}) {
  if (quota === undefined || quota === 0) {
    return (
      <span
        title={left === undefined ? 'No limit' : `Shares its parent's quota, ${shown(left)} left`}
      >
        {shown(used)}
      </span>
    )
  }

  const free = left === undefined ? '' : `, ${shown(left)} left`
  const words = `${shown(used)} of ${shown(quota)}`
  return (
    <span class="use" title={`${words} used, ${shown(reserved)} reserved for child tenants${free}`}>
      <Bar
        label={`${words}${free}`}
        parts={[
          [used / quota, used > quota ? 'warn' : 'soft'],
          [Math.max(0, reserved - used) / quota, 'aside'],
        ]}
      />
      {words}
    </span>
  )
}
