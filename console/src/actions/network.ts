/** What can be done to networks. */
import { type Network, qualifiedName } from '@keelson/shared/model'
import { ask, createNetwork, deleteNetwork } from '@keelson/shared/web'
import type { Action, Managed } from './action.ts'

const listOf = (text: string) => text.split(/[\s,]+/).filter((part) => part !== '')

/** A new network in tunnels; those outside take more than one form. */
export const CREATE_NETWORK: Action<Managed> = {
  title: 'New network',
  done: 'made',
  method: 'CreateNetwork',
  makes: ({ name = '', tenant }) => `network/${qualifiedName(tenant, name)}`,
  fieldsOf: () => [
    { name: 'name', label: 'Name', kind: 'text' },
    { name: 'subnet', label: 'Subnet', kind: 'text', initial: '10.1.0.0/24' },
    {
      name: 'gateway',
      label: 'Gateway',
      kind: 'text',
      initial: '10.1.0.1',
      hint: 'Router address in the subnet. Leave empty for no gateway.',
    },
    { name: 'dns', label: 'DNS servers', kind: 'text', hint: 'Leave empty for none.' },
    { name: 'tenant', label: 'Tenant', kind: 'tenant', hint: 'Leave empty for your own tenant.' },
    { name: 'share', label: 'Share with descendant tenants', kind: 'flag' },
  ],
  async run(_, values, dryRun) {
    const { dns = '', gateway = '', name = '', share, subnet = '', tenant = '' } = values
    const dhcp = { dnsServers: listOf(dns) }
    const subnets = subnet === '' ? [] : [{ cidr: subnet, gateway, dhcp }]
    const spec = { subnets, sharedWithChildren: share === 'yes' }
    const { network } = await ask(createNetwork, { name, spec, tenant, dryRun })
    return `${name}: segment ${network?.status.vni}`
  },
}

/** All of them. */
export const NETWORK_ACTIONS: readonly Action<Network>[] = [
  {
    title: 'Delete',
    done: 'is deleted',
    method: 'DeleteNetwork',
    async run({ meta }, _, dryRun) {
      await ask(deleteNetwork, { name: meta.name, dryRun })
      return 'no VM is attached'
    },
  },
]
