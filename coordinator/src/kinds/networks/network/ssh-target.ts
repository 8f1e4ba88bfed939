/** Chooses the addresses with which a node connects to the SSH port of one of its VMs. */
import type { SshTarget, Subnet, VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import {
  assignableRanges,
  formatIpAddress,
  overlaps,
  parseCidrRange,
  parseIpAddress,
} from './subnets.ts'

/**
 * Prefers overlay networks, then IPv4. The source is in the VM's own subnet, so the guest needs no
 * route to answer. FAILED_PRECONDITION if there is no such pair of addresses.
 */
export function sshTargetOf(state: StateView, { meta, status }: VirtualMachine): SshTarget {
  const candidates = status.interfaces
    .filter(({ portKey }) => portKey !== undefined)
    .flatMap((port) =>
      port.ipAddresses.map((address) => {
        const rank = (port.outside ? 2 : 0) + (address.includes(':') ? 1 : 0)
        return { address, port, rank }
      }),
    )
    .sort((a, b) => a.rank - b.rank)
  for (const { address, port } of candidates) {
    const network = state.table('network').get(port.network)!
    const subnet = network.spec.subnets.find(({ cidr }) =>
      overlaps(parseCidrRange(cidr)!, parseIpAddress(address)!),
    )
    const taken = new Set(state.plugged.of(port.network).addresses)
    const sourceAddress = subnet && lastFreeAddress(subnet, taken)
    if (!sourceAddress) continue
    return {
      address,
      sourceAddress,
      macAddress: port.macAddress,
      networkUid: network.meta.uid,
      networkKey: network.key,
      mtuBytes: network.status.mtuBytes,
    }
  }
  if (candidates.length > 0)
    refusePrecondition(
      `the subnet of VM "${meta.name}" has no free address to connect from`,
      'widen the subnet, or release an address',
    )

  const alternative =
    status.engine?.name === 'KubeVirt' ? 'virtctl ssh' : `keelson vm console ${meta.name}`
  return refusePrecondition(
    `VM "${meta.name}" has no address on a Keelson network`,
    `attach it to a network with a subnet, or use: ${alternative}`,
  )
}

function lastFreeAddress(subnet: Subnet, taken: ReadonlySet<string>): string | undefined {
  for (const { family, first, last } of assignableRanges(subnet).toReversed())
    for (let value = last; value >= first; value--) {
      const address = formatIpAddress(family, value)
      if (!taken.has(address)) return address
    }
  return undefined
}
