/** `keelson tenant update`: change a tenant's quota. */
import { TenantResources, TenantServiceService, UpdateTenantResponse } from '@keelson/shared/api'
import { updateIfSameSpec } from '../../noun/index.ts'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, texts } from '../../verb/index.ts'
import { amountFlags, interfaceLimit, maxPriority, withAmounts } from './amounts.ts'
import { tenantKind } from './kind.ts'

/** `tenant update`. */
export const quota = defineVerb({
  name: 'update',
  summary: "change a tenant's quota",
  description:
    'Omitted limits are unchanged. A quota below current usage removes nothing, but blocks new ' +
    'resources.',
  args: { name: argument('name of the tenant', 'tenant') },
  flags: {
    ...amountFlags,
    maxPriority,
    interfaceLimit,
    unbounded: texts('resource', 'quota limits to remove, such as "storage"', {
      complete: [
        'cpu',
        'memory',
        'storage',
        'snapshots',
        'backups',
        'vms',
        'networks',
        'outside-addresses',
        'routed-prefixes',
      ],
    }),
    ...mutationFlags,
  },
  examples: [
    'tenant update shop --storage 2TiB',
    'tenant update shop --vms 20 --unbounded cpu --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const { getTenant, updateTenant } = TenantServiceService
    const read = async () =>
      requireResponseField((await client.call(getTenant, { name })).tenant, `tenant "${name}"`)

    const before = await read()
    const { spec } = before
    const changed = withAmounts(spec?.quota ?? TenantResources.fromPartial({}), flags)
    const request = {
      name,
      setLabels: {},
      removeLabels: [],
      dryRun: flags.dryRun,
      spec: {
        ...spec!,
        maxPriority: flags.maxPriority ?? spec?.maxPriority,
        interfaceLimitBitsPerSecond: flags.interfaceLimit ?? spec?.interfaceLimitBitsPerSecond,
        quota: without(changed, flags.unbounded),
      },
    }

    const response = await updateIfSameSpec(before, read, (expectedResourceVersion) =>
      client.call(updateTenant, { ...request, expectedResourceVersion }),
    )

    const json = UpdateTenantResponse.toJSON(response)
    if (flags.dryRun) return session.print(outcomeView(`tenant/${name}`, 'would be changed', json))

    await session.print(rowView(tenantKind, response.tenant, json))
  },
})

const FIELDS: Readonly<Record<string, keyof TenantResources>> = {
  cpu: 'cpuMillis',
  memory: 'memoryBytes',
  storage: 'storageBytes',
  snapshots: 'snapshotBytes',
  backups: 'backupBytes',
  vms: 'virtualMachines',
  networks: 'networks',
  'outside-addresses': 'outsideAddresses',
  'routed-prefixes': 'routedPrefixes',
}

/** Takes bounds away: plain ones by the name of their flag, others by their own. */
function without(quota: TenantResources, names: readonly string[]): TenantResources {
  const rest = { ...quota }
  const groups = ['classStorageBytes', 'devices', 'extended'] as const
  for (const name of names) {
    const field = FIELDS[name]
    if (field) delete rest[field]

    for (const group of groups) {
      const { [name]: _, ...others } = rest[group]
      rest[group] = others
    }
  }

  return rest
}
