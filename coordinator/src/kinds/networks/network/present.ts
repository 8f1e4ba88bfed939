/** Adds the derived status to a network: its nodes and address usage. */

import { overlaps, parseCidrRange, parseIpAddress } from '@keelson/shared/ip'
import type { Condition, NetworkNode, NetworkSpec, SubnetUsage } from '@keelson/shared/model'
import { bridgeTo, reachingNodes } from '../../../placement/index.ts'
import type { NetworkAllocations, StateView } from '../../../state/index.ts'
import { assignmentRecordId } from '../../common/assignment.ts'
import { INTEGRATION_BRIDGE, type NetworkRecord } from './records.ts'
import { routedRangeUsage } from './routed-ranges.ts'
import { nodesNeeding } from './routing.ts'
import { speakerStatuses } from './speaker-status.ts'
import { assignableRanges, countAddresses } from './subnets.ts'

/** The network with its nodes and how much of it is used. */
export function presentNetwork(
  state: StateView,
  network: NetworkRecord,
  isTenant = false,
): NetworkRecord {
  const { meta, spec, status } = network
  const { ports } = state.plugged.of(meta.name)
  const own = { kind: 'network', name: meta.name } as const
  const nodes = nodesNeeding(state, own).map((node): NetworkNode => {
    const said = state.table('hostItem').get(assignmentRecordId(node, own))
    const isOnline = state.nodes.get(node)?.status.phase === 'Online'
    const labels = state.nodes.get(node)?.meta.labels ?? {}
    return {
      node,
      bridge: spec.kind === 'Geneve' ? INTEGRATION_BRIDGE : (bridgeTo(spec, labels) ?? ''),
      ready: isOnline && said?.phase === 'Ready',
      message: isOnline ? (said?.message ?? '') : 'the node is offline',
    }
  })

  const ill = nodes.filter(({ ready }) => !ready)
  const isNew = ill.length === nodes.length && ill.every(({ message }) => message === '')
  const phase = ill.length === 0 ? 'Ready' : isNew ? 'Pending' : 'Degraded'
  const ready: Condition = {
    type: 'Ready',
    status: phase === 'Ready' ? 'True' : 'False',
    reason: phase === 'Ready' ? 'EveryHostHasIt' : 'HostsLackIt',
    message: ill.map(({ message, node }) => `${node}: ${message || 'not yet'}`).join('; '),
    lastTransitionAt: meta.createdAt,
  }

  return {
    ...network,
    status: {
      ...status,
      ...(meta.deletionRequestedAt === undefined && { phase, conditions: [ready] }),
      nodes,
      reachableNodeCount: reachingNodes(state, meta.name).length,
      portCount: ports.size,
      subnets: subnetUsage(state, network),
      ...(spec.routedRanges && { routedRanges: routedRangeUsage(state, network) }),
      ...(spec.bgp && !isTenant && { bgpSpeakers: speakerStatuses(state, network) }),
    },
  }
}

const counted = new WeakMap<NetworkAllocations, readonly [NetworkSpec, readonly SubnetUsage[]]>()

/** How many addresses of each subnet are taken, counted once until one comes or goes. */
function subnetUsage(
  state: StateView,
  { meta, spec }: Pick<NetworkRecord, 'meta' | 'spec'>,
): readonly SubnetUsage[] {
  const plugged = state.plugged.of(meta.name)
  const [of, known] = counted.get(plugged) ?? []
  if (known && of === spec) return known

  const usage = spec.subnets.map((subnet) => usageOf(subnet, plugged.addresses))
  counted.set(plugged, [spec, usage])
  return usage
}

function usageOf(
  subnet: NetworkRecord['spec']['subnets'][number],
  taken: ReadonlySet<string>,
): SubnetUsage {
  const whole = parseCidrRange(subnet.cidr)!
  const total = countAddresses(assignableRanges(subnet))
  return {
    cidr: subnet.cidr,
    totalAddresses: Math.min(Number(total), Number.MAX_SAFE_INTEGER),
    usedAddresses: [...taken].filter((one) => overlaps(whole, parseIpAddress(one)!)).length,
  }
}

/** Part of the addresses from which on a network should grow. */
const NEARLY_FULL = 0.9

/** The subnets and routed ranges that are running out of addresses. */
export function fullRanges(state: StateView, network: NetworkRecord): readonly SubnetUsage[] {
  const isFull = (used: number, total: number): boolean => used >= total * NEARLY_FULL

  // Each request for an address asks this, and counting by subnet reads all addresses.
  const { size } = state.plugged.of(network.meta.name).addresses
  const mayBeFull = network.spec.subnets.some((subnet) =>
    isFull(size, Number(countAddresses(assignableRanges(subnet)))),
  )

  return [
    ...(mayBeFull ? subnetUsage(state, network) : []),
    ...routedRangeUsage(state, network),
  ].filter(({ totalAddresses, usedAddresses }) => isFull(usedAddresses, totalAddresses))
}
