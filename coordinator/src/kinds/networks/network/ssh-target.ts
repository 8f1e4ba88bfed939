/** Chooses the addresses with which a node connects to the SSH port of one of its VMs. */

import { formatIpAddress, overlaps, parseCidrRange, parseIpAddress } from '@keelson/shared/ip'
import { flatName, type SshTarget, type Subnet, type VirtualMachine } from '@keelson/shared/model'
import { engineOf, type StateView } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { assignableRanges, withoutPeers } from './subnets.ts'

/**
 * Prefers overlay networks, then IPv4. The source is in the VM's own subnet, so the guest needs no
 * route to answer. FAILED_PRECONDITION if there is no such pair of addresses.
 */
export function sshTargetOf(state: StateView, vm: VirtualMachine): SshTarget {
  const { meta, status } = vm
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
    const sourceAddress = subnet && lastFreeAddress(withoutPeers(subnet, network.spec), taken)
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

  if (candidates.length > 0) {
    refusePrecondition(
      `the subnet of VM "${meta.name}" has no free address to connect from`,
      'widen the subnet, or release an address',
    )
  }

  const isKubeVirt = engineOf(state, vm) === 'KubeVirt'
  const inPod = isKubeVirt && podTarget(vm)
  if (inPod) return inPod

  const alternative = isKubeVirt ? 'virtctl console' : `keelson vm console ${meta.name}`
  return refusePrecondition(
    `VM "${meta.name}" has no address on a Keelson network`,
    `attach it to a network with a subnet, or use: ${alternative}`,
  )
}

/** Names a volume instead of an address, because a guest can report any address that it likes. */
function podTarget({ spec, status }: VirtualMachine): SshTarget | undefined {
  const lacksPodNetwork = spec.cloudInit && spec.interfaces.length > 0
  const disk = status.disks.find((_, index) => !spec.disks[index]!.readOnly)
  if (lacksPodNetwork || !disk) return undefined

  return {
    guestVolume: flatName(disk.volume),
    address: '',
    sourceAddress: '',
    macAddress: '',
    networkUid: '',
    networkKey: 0,
    mtuBytes: 0,
  }
}

function lastFreeAddress(subnet: Subnet, taken: ReadonlySet<string>): string | undefined {
  for (const { family, first, last } of assignableRanges(subnet).toReversed()) {
    for (let value = last; value >= first; value--) {
      const address = formatIpAddress(family, value)
      if (!taken.has(address)) return address
    }
  }

  return undefined
}
