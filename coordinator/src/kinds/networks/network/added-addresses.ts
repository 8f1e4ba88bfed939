/**
 * Gives existing VMs their IPv6 addresses after their network has gained a routed prefix. A network
 * can have more VMs than one transaction holds, so a controller does this.
 */
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { takeSubnetAddress } from './external-addresses.ts'
import { ipv6SubnetOf, slaacAddress } from './subnets.ts'

const hasIpv6 = (addresses: readonly string[]): boolean =>
  addresses.some((one) => one.includes(':'))

/** The VMs that have a port without an address in the routed prefix of its network. */
export function vmsLackingIpv6(state: StateView): readonly string[] {
  const vms = new Set<string>()
  for (const { meta, spec } of state.table('network').values()) {
    if (spec.ipv6From === undefined) continue

    for (const { ipAddresses, machine } of state.plugged.of(meta.name).ports.values()) {
      if (!hasIpv6(ipAddresses) && state.virtualMachines.has(machine)) vms.add(machine)
    }
  }

  return [...vms]
}

/** Adds the addresses that are still missing. */
export function decideAddIpv6Addresses(
  state: StateView,
  { stamp, vms }: CommandOf<'AddIpv6Addresses'>,
): Decision {
  const draft = createDraft(state, stamp)
  const added = new Set<string>()

  for (const name of vms) {
    const vm = draft.get('virtualMachine', name)
    if (!vm) continue

    const interfaces = vm.status.interfaces.map((one) => {
      const spec = draft.get('network', one.network)?.spec
      if (spec?.ipv6From === undefined || hasIpv6(one.ipAddresses)) return one

      const subnet = ipv6SubnetOf(spec)!
      const taken = new Set([...state.plugged.of(one.network).addresses, ...added])
      const requested = spec.slaac ? slaacAddress(subnet.cidr, one.macAddress) : ''
      const address = takeSubnetAddress(draft, one.network, subnet, taken, requested)
      added.add(address)
      return { ...one, ipAddresses: [...one.ipAddresses, address] }
    })

    draft.put('virtualMachine', name, { ...vm, status: { ...vm.status, interfaces } })
  }

  return draft.decision({ name: '' })
}
