/**
 * Validates networks against the bridges and links of nodes: shared layer 2 segments, MTUs and
 * bridge mappings.
 */

import { overlaps, parseIpAddress } from '@keelson/shared/ip'
import type { NetworkSpec, NicFacts, Node, Subnet } from '@keelson/shared/model'
import { bridgeTo, NETWORK_LABEL_PREFIX, whyMtuTooLarge } from '../../../placement/index.ts'
import type { StateView } from '../../../state/index.ts'
import type { Labels } from '../../common/command.ts'
import { refuseInvalid, refuseOccupied, refusePrecondition } from '../../common/refuse.ts'
import { BRIDGE_NAME } from './admit.ts'
import type { NetworkRecord } from './records.ts'
import { nodesNeeding } from './routing.ts'
import { assignableRanges } from './subnets.ts'

/** FAILED_PRECONDITION if another network on the same layer 2 segment uses the same addresses. */
export function checkSegment(state: StateView, { meta, spec, status }: NetworkRecord): void {
  if (spec.kind === 'Geneve') return

  for (const other of state.table('network').values()) {
    const isCandidate = other.spec.kind !== 'Geneve' && other.status.vlanId === status.vlanId
    if (!isCandidate || other.meta.name === meta.name) continue

    const clash = spec.subnets.find((own) =>
      other.spec.subnets.some((theirs) => assignsFrom(own, theirs) || assignsFrom(theirs, own)),
    )
    if (clash && shareBridge(state, spec, other.spec)) {
      refusePrecondition(
        `network "${meta.name}": ${clash.cidr} overlaps network "${other.meta.name}" on the same physical segment`,
        'use another subnet or VLAN, divide the subnet with excluded ranges, or share one network',
      )
    }
  }
}

/** Whether `subnet` can assign an address that `other` assigns or uses as its gateway. */
function assignsFrom(subnet: Subnet, other: Subnet): boolean {
  const used = assignableRanges(other).concat(parseIpAddress(other.gateway) ?? [])
  return assignableRanges(subnet).some((free) => used.some((range) => overlaps(free, range)))
}

function shareBridge(state: StateView, a: NetworkSpec, b: NetworkSpec): boolean {
  if (a.physicalNetwork === b.physicalNetwork) return true
  return [...state.nodes.values()].some(({ meta: { labels } }) => {
    const bridge = bridgeTo(a, labels)
    return bridge !== undefined && bridge === bridgeTo(b, labels)
  })
}

/** Nodes that have a VM or a NAT gateway in the network. */
function nodesUsing(state: StateView, name: string): readonly Node[] {
  const names = new Set(nodesNeeding(state, { kind: 'network', name }))
  for (const { spec, status } of state.table('router').values()) {
    if (spec.exit?.network === name) names.add(status.exitNode)
  }

  return [...names].flatMap((node) => state.nodes.get(node) ?? [])
}

/** FAILED_PRECONDITION if a node with a VM in the network cannot carry its MTU. */
export function checkMtu(state: StateView, { meta, spec }: NetworkRecord): void {
  for (const name of state.plugged.of(meta.name).nodes) {
    const node = state.nodes.get(name)
    const why = node && whyMtuTooLarge(state, node, spec)
    if (why) {
      refusePrecondition(
        `network "${meta.name}" is in use on node ${name}: ${why}`,
        'use a smaller MTU',
      )
    }
  }
}

/** FAILED_PRECONDITION if new bridge mappings disconnect a node that uses the network. */
export function checkMappings(state: StateView, before: NetworkRecord, spec: NetworkSpec): void {
  if (spec.kind === 'Geneve') return

  for (const { meta } of nodesUsing(state, before.meta.name)) {
    const bridge = bridgeTo(spec, meta.labels)
    if (bridge !== bridgeTo(before.spec, meta.labels) && !hasLink(state, meta.name, bridge)) {
      refuseDisconnect(meta.name, before.meta.name)
    }
  }
}

/** Refuses node labels that name no valid bridge, or disconnect a network in use there. */
export function checkNetworkLabels(state: StateView, node: Node, labels: Labels): void {
  const { labels: before, name } = node.meta
  for (const [key, value] of Object.entries(labels)) {
    const isNewBridge = key.startsWith(NETWORK_LABEL_PREFIX) && value && value !== before[key]
    if (isNewBridge && !BRIDGE_NAME.test(value)) {
      refuseInvalid(`label ${key}: "${value}" is not a bridge name of at most 15 characters`)
    }
  }

  for (const { meta, spec } of externalNetworksOn(state, name)) {
    const bridge = bridgeTo(spec, labels)
    if (bridge !== bridgeTo(spec, before) && !hasLink(state, name, bridge)) {
      refuseDisconnect(name, meta.name)
    }

    const why = whyMtuTooLarge(state, { ...node, meta: { ...node.meta, labels } }, spec)
    if (why && !whyMtuTooLarge(state, node, spec)) {
      refusePrecondition(
        `network "${meta.name}" is in use on node ${name}: ${why}`,
        'lower its MTU first',
      )
    }
  }

  for (const network of unmanagedNetworksOn(state, name)) {
    const key = `${NETWORK_LABEL_PREFIX}${network}`
    const isLost =
      labels[key] === undefined ? !hasLink(state, name, network) : labels[key] === 'false'
    if (isLost && labels[key] !== before[key]) refuseDisconnect(name, network)
  }
}

/** FAILED_PRECONDITION if a VM or a NAT gateway on the node is connected through the bridge. */
export function checkBridgeUnused(state: StateView, node: string, bridge: string): void {
  const labels = state.nodes.get(node)?.meta.labels ?? {}
  for (const { meta, spec } of externalNetworksOn(state, node)) {
    if (bridgeTo(spec, labels) === bridge) refuseDisconnect(node, meta.name)
  }

  for (const network of unmanagedNetworksOn(state, node)) {
    if ((labels[`${NETWORK_LABEL_PREFIX}${network}`] || network) === bridge) {
      refuseDisconnect(node, network)
    }
  }
}

function networksOfVmsOn(state: StateView, node: string): readonly string[] {
  return [...state.nodeIndex.vmsOn(node)].flatMap((name) => {
    const { status } = state.virtualMachines.get(name)!
    const isThere = status.node === node || status.targetNode === node
    return isThere ? status.interfaces.map(({ network }) => network) : []
  })
}

function unmanagedNetworksOn(state: StateView, node: string): readonly string[] {
  return networksOfVmsOn(state, node).filter((name) => !state.table('network').has(name))
}

function externalNetworksOn(state: StateView, node: string): readonly NetworkRecord[] {
  const names = new Set(networksOfVmsOn(state, node))
  for (const { spec, status } of state.table('router').values()) {
    if (spec.exit && status.exitNode === node) names.add(spec.exit.network)
  }

  return [...names]
    .flatMap((name) => state.table('network').get(name) ?? [])
    .filter(({ spec }) => spec.kind !== 'Geneve')
}

/** Whether the node's inventory lists the interface. */
export function hasLink(state: StateView, node: string, link: string | undefined): boolean {
  const nics = state.inventory.get(`${node}/nics`)?.facts as NicFacts | undefined
  return nics?.links.some(({ name }) => name === link) ?? false
}

function refuseDisconnect(node: string, network: string): never {
  return refuseOccupied(
    `node ${node} would lose its bridge to network "${network}", which is in use there`,
    'move or delete the VMs and routers that use the network on that node first',
  )
}
