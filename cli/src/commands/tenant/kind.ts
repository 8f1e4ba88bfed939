/**
 * Formats tenants: for each resource the quota, usage, amount given to child tenants and remainder.
 */

import { type Tenant, TenantPhase, type TenantResources } from '@keelson/shared/api'
import { formatBitRate } from '@keelson/shared/bit-rate'
import { type Column, count, size } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'
import { cpus, listQuotaResources } from './amounts.ts'

/** Used, of what may be used. */
function share(
  { spec, status }: Tenant,
  read: (resources: TenantResources) => bigint | undefined,
  say: (amount: bigint | undefined) => string,
): string {
  const quota = spec?.quota && read(spec.quota)
  const used = (status?.usedInTree && read(status.usedInTree)) ?? 0n
  return quota === undefined ? say(used) : `${say(used)} of ${say(quota)}`
}

interface Row {
  readonly what: string
  readonly cells: readonly string[]
}
const ROWS: readonly Column<Row>[] = [
  { title: 'RESOURCE', cell: ({ what }) => what },
  ...['MAY USE', 'USES', 'WITH CHILDREN', 'HANDED DOWN', 'LEFT'].map((title, index) => ({
    title,
    right: true,
    cell: ({ cells }: Row) => cells[index] ?? '',
  })),
]

/** How tenants are shown. */
export const tenantKind: Kind<Tenant> = {
  singular: 'tenant',
  plural: 'tenants',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'CPU', cell: (one) => share(one, ({ cpuMillis }) => cpuMillis, cpus) },
    { title: 'MEMORY', cell: (one) => share(one, ({ memoryBytes }) => memoryBytes, size) },
    { title: 'STORAGE', cell: (one) => share(one, ({ storageBytes }) => storageBytes, size) },
    { title: 'CHILDREN', cell: ({ status }) => count(status?.childCount), right: true },
    { title: 'MESSAGE', cell: problemText },
    ...metaColumns<Tenant>(nowMs),
  ],
  describe(item, to, nowMs) {
    const { meta, spec, status } = item
    to.fields([
      ...identityFields(meta),
      ['Below', status?.ancestors.at(-1) ?? ''],
      ['Managed by', managerOf(item)],
      ['Problem', problemText(item), 'warning'],
      ['Classes', spec?.allowedStorageClasses.join(', ') || 'all'],
      ['Nodes', spec?.nodeSelector || 'all'],
      [
        'Interface limit',
        spec?.interfaceLimitBitsPerSecond
          ? formatBitRate(Number(spec.interfaceLimitBitsPerSecond))
          : '',
      ],
      ['Max priority', String(spec?.maxPriority ?? '')],
      ...lifeFields(meta, nowMs),
    ])

    const amounts = [
      spec?.quota,
      status?.used,
      status?.usedInTree,
      status?.reservedForChildren,
      status?.available,
    ]

    const rows = listQuotaResources(amounts).map(({ name, read, say }) => ({
      what: name,
      cells: amounts.map((one) => say(one && read(one))),
    }))
    if (rows.length > 0) to.section('Resources:', (inner) => inner.table(ROWS, rows))
  },
}

function problemText(tenant: Tenant): string {
  const { status } = tenant
  if (status?.phase === TenantPhase.TENANT_PHASE_DELETING) return 'being deleted'

  const overQuota = status?.conditions.find(({ type }) => type === 'WithinQuota')?.message
  return [suspensionText(tenant), overQuota].filter(Boolean).join('; ')
}

function suspensionText({ meta, status }: Tenant): string {
  if (!status?.suspension) return ''

  const { reason, stopVms, tenant } = status.suspension
  const source = tenant === meta?.name ? '' : ` with ${tenant}`
  return `suspended${source}${stopVms ? ', VMs stopped' : ''}${reason && `: ${reason}`}`
}

function managerOf({ meta }: Tenant): string {
  const { kind, name, namespace } = meta?.kubernetes ?? {}
  return kind ? `Kubernetes, ${kind} ${namespace}/${name}` : ''
}
