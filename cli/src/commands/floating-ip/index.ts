/** `keelson floating-ip`: reserve external addresses and assign them to VMs. */
import type { FloatingIpSpec } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { defineNoun, specVerbs } from '../../noun/index.ts'
import { text } from '../../verb/index.ts'
import { floatingIpKind } from './kind.ts'
import { readRouterEntries } from './router-entries.ts'

interface SpecValues {
  readonly network: string | undefined
  readonly address: string | undefined
  readonly vm: string | undefined
  readonly internalNetwork: string | undefined
}

function changedSpec(spec: FloatingIpSpec, flags: SpecValues): FloatingIpSpec {
  const { address = spec.address, network = spec.network, vm } = flags
  if (network === '') throw usageError('--network is missing: specify an external network')

  const virtualMachine = vm === 'none' ? '' : (vm ?? spec.virtualMachine)
  const kept = vm === undefined ? spec.internalNetwork : undefined
  return { network, address, virtualMachine, internalNetwork: flags.internalNetwork ?? kept }
}

export const floatingIp = defineNoun(
  'reserve floating IPs and assign them to VMs',
  {
    resource: 'FloatingIp',
    kind: floatingIpKind,
    title: 'floating IPs',
    example: 'www',
    isTenantOwned: true,
    list: {
      filters: { tenant: text('name', 'filter by tenant', { complete: 'tenant' }) },
      embedded: readRouterEntries,
    },
    remove: { summary: 'release a floating IP' },
    manifest: { spec: 'completed' },
  },
  specVerbs({
    resource: 'FloatingIp',
    kind: floatingIpKind,
    flags: {
      network: text('name', 'external network of the address', { complete: 'network' }),
      address: text('ip', 'IPv4 address (default: the next free one)'),
      vm: text('name', 'VM that gets the traffic, or "none"', { complete: 'vm' }),
      internalNetwork: text(
        'name',
        "the VM's network that gets the traffic (default: the first with a route)",
        { complete: 'network' },
      ),
    },
    empty: { network: '', address: '', virtualMachine: '' },
    changed: changedSpec,
    preview: ({ status }) => [status?.address, status?.message].filter(Boolean).join(', but '),
    create: {
      summary: 'reserve a floating IP',
      description:
        'The address stays reserved until you delete it, even if its VM or router is deleted. ' +
        "It forwards traffic while a router connects the VM's network to the external network.",
      examples: [
        'floating-ip create www --network public --tenant shop',
        'floating-ip create mail --network public --address 192.0.2.25 --vm mail',
      ],
    },
    update: {
      summary: 'assign a floating IP to another VM, or to none',
      description: 'The network and address are immutable.',
      examples: [
        'floating-ip update www --vm web-2',
        'floating-ip update www --internal-network lan',
        'floating-ip update www --vm none',
      ],
    },
  }),
)
