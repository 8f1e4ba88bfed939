/** `keelson tenant create`: create a tenant. */
import { CreateTenantResponse, TenantResources, TenantServiceService } from '@keelson/shared/api'
import { outcomeView, rowView } from '../../resource/index.ts'
import { argument, defineVerb, labels, mutationFlags, text, texts } from '../../verb/index.ts'
import { amountFlags, interfaceLimit, maxPriority, withAmounts } from './amounts.ts'
import { tenantKind } from './kind.ts'

/** `tenant create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'create a tenant',
  description:
    'A hyphen makes a child: "shop-web" needs --parent shop, whose tokens then reach all that it owns. ' +
    "A tenant's quota is deducted from its parent's; without one, it shares the parent's quota.",
  args: { name: argument('name of the tenant: words of a-z and 0-9 with "-" between them') },
  flags: {
    parent: text('name', "the name up to its last hyphen (default: your token's tenant, or root)", {
      complete: 'tenant',
    }),
    ...amountFlags,
    maxPriority,
    interfaceLimit,
    class: texts('name', 'allow only these storage classes; may be repeated', {
      complete: 'class',
    }),
    nodeSelector: text('selector', 'only nodes with matching labels'),
    label: labels('labels of the tenant; may be repeated'),
    ...mutationFlags,
  },
  examples: [
    'tenant create shop --cpu 16 --memory 64GiB --storage 1TiB',
    'tenant create shop-web --parent shop --storage 200GiB --class-storage gold=50GiB',
    'tenant create shop-test --parent shop --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const response = await client.call(TenantServiceService.createTenant, {
      name,
      spec: {
        parent: flags.parent ?? '',
        quota: withAmounts(TenantResources.fromPartial({}), flags),
        isolationLevel: 0,
        maxPriority: flags.maxPriority,
        interfaceLimitBitsPerSecond: flags.interfaceLimit,
        nodeSelector: flags.nodeSelector ?? '',
        allowedStorageClasses: [...flags.class],
      },
      labels: { ...flags.label },
      dryRun: flags.dryRun,
    })

    const json = CreateTenantResponse.toJSON(response)
    if (flags.dryRun) return session.print(outcomeView(`tenant/${name}`, 'would be created', json))

    await session.print(rowView(tenantKind, response.tenant, json))
  },
})
