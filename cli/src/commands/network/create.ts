/** `keelson network create`: create an overlay, VLAN or flat network for VMs. */
import { CreateNetworkResponse, NetworkServiceService } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { outcomeView, rowView } from '../../resource/index.ts'
import { argument, defineVerb, labels, mutationFlags, text } from '../../verb/index.ts'
import { networkKind } from './kind.ts'
import { readBgpPassword } from './routing.ts'
import { changedSpec, createToggleFlags, kindFlags, newSpec, specFlags } from './spec.ts'

/** `network create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'create an overlay, VLAN or flat network for VMs',
  description:
    'Creates an overlay network, or with --physical an external network. Each VM gets an ' +
    'address from each subnet, and its gateway, by DHCP. A VM on several networks should have ' +
    'only one gateway: create the others with --gateway none. Repeating the command with the ' +
    'same parameters is safe.',
  args: { name: argument('name of the network') },
  flags: {
    ...specFlags,
    ...createToggleFlags,
    ...kindFlags,
    tenant: text('name', 'owning tenant (default: none, owned by the administrator)', {
      complete: 'tenant',
    }),
    label: labels('labels to set; may be repeated'),
    ...mutationFlags,
  },
  examples: [
    'network create lan --subnet 10.1.0.0/24',
    'network create lan --subnet 10.1.0.0/24 --subnet fd00:1::/64 --dns 10.1.0.2 --tenant shop',
    'network create public --subnet 192.0.2.0/24 --physical public --vlan 100 --bridge br-public',
    'network create web --subnet 10.3.0.0/24 --ipv6-from public --tenant shop',
    'network create backup --subnet 10.9.0.0/24 --gateway none --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    const bgpPassword = await readBgpPassword(flags)
    if (bgpPassword && !flags.physical) throw usageError('--bgp-password-file requires --physical')

    const client = await session.client()
    const response = await client.call(NetworkServiceService.createNetwork, {
      name,
      spec: changedSpec(newSpec(flags), flags),
      labels: { ...flags.label },
      dryRun: flags.dryRun,
      tenant: flags.tenant ?? '',
    })
    if (bgpPassword && !flags.dryRun) {
      const request = {
        name: response.network?.meta?.qualifiedName ?? name,
        bgpPassword,
        dryRun: false,
      }

      response.network = (
        await client.call(NetworkServiceService.setNetworkSecrets, request)
      ).network
    }

    const json = CreateNetworkResponse.toJSON(response)
    if (flags.dryRun) return session.print(outcomeView(`network/${name}`, 'would be created', json))

    await session.print(rowView(networkKind, response.network, json))
  },
})
