/**
 * Builds the desired state of security groups: rules with resolved addresses, applied to port IDs.
 */

import { parseSelector, type SecurityGroup } from '@keelson/shared/model'
import type { GroupRuleSpec, PresentItem } from '@keelson/shared/node-items'
import type { NetworkAllocations, Port, StateView } from '../../../state/index.ts'
import type { NetworkRecord } from './records.ts'
import { routedNetworks } from './routed-networks.ts'

/** The security groups in one network, for all of its nodes. */
interface Firewall {
  /** What it was made of: all of it is the same objects as long as nothing changes. */
  readonly basis: readonly unknown[]
  readonly itemsByNode: ReadonlyMap<string, readonly PresentItem<'securityGroup'>[]>
}

const firewalls = new WeakMap<NetworkAllocations, Firewall>()

/** A resource that selects its tenant's VMs by label. */
type Choosing = Pick<SecurityGroup, 'meta'> & {
  readonly spec: Pick<SecurityGroup['spec'], 'machineSelector'>
}

/** Whether a group or load balancer is about a VM's port. */
export function selectsPort({ meta, spec }: Choosing): (port: Port) => boolean {
  const hasLabels = parseSelector(spec.machineSelector)
  const owner = meta.tenant ?? ''
  return ({ labels, tenant }) => tenant === owner && hasLabels(labels)
}

/** The items for the security groups of a node's VMs in a network. */
export function securityGroupItems(
  state: StateView,
  network: NetworkRecord,
  node: string,
): readonly PresentItem<'securityGroup'>[] {
  const table = state.table('securityGroup')
  const groups = table.sortedIds().map((name) => table.get(name)!)
  const plugged = state.plugged.of(network.meta.name)
  const within = routedNetworks(state, network.meta.name).map((name) => state.plugged.of(name))
  const basis = [...groups, ...within]
  const known = firewalls.get(plugged)
  const isSame =
    known?.basis.length === basis.length && basis.every((one, at) => one === known.basis[at])

  const firewall = isSame
    ? known
    : { basis, itemsByNode: makeItems(groups, network, plugged, within) }

  firewalls.set(plugged, firewall)
  return firewall.itemsByNode.get(node) ?? []
}

function makeItems(
  groups: readonly SecurityGroup[],
  network: NetworkRecord,
  plugged: NetworkAllocations,
  within: readonly NetworkAllocations[],
): ReadonlyMap<string, readonly PresentItem<'securityGroup'>[]> {
  const ports = [...plugged.ports.values()]
  const near = within.flatMap((one) => [...one.ports.values()])
  const byName = new Map(groups.map((group) => [group.meta.name, group]))
  const resolved = new Map<string, readonly string[]>()

  function addressesOf(name: string, tenant: string | undefined): readonly string[] {
    const group = byName.get(name)
    if (!group || group.meta.tenant !== tenant) return []

    if (!resolved.has(name)) {
      resolved.set(
        name,
        near.filter(selectsPort(group)).flatMap(({ ipAddresses }) => ipAddresses),
      )
    }

    return resolved.get(name)!
  }

  const byNode = new Map<string, PresentItem<'securityGroup'>[]>()
  const inGroups = new Set<Port>()

  function addItems(
    id: string,
    name: string,
    members: readonly Port[],
    rules: readonly GroupRuleSpec[],
  ): void {
    // A migration target gets a port and its groups together, so the port is never open there.
    const places = members.flatMap(({ id, node, targetNode }) =>
      targetNode === ''
        ? { id, node }
        : [
            { id, node },
            { id, node: targetNode },
          ],
    )

    for (const [node, there] of Map.groupBy(places, (place) => place.node)) {
      const own = { name, ports: there.map(({ id }) => id).sort(), rules }
      const uid = `${id}-${network.meta.uid}`
      const items = byNode.get(node) ?? []
      byNode.set(node, items)
      items.push({ kind: 'securityGroup', uid, intent: 'Present', spec: own })
    }
  }

  for (const group of groups) {
    const members = ports.filter(selectsPort(group))
    if (members.length === 0) continue

    const rules = group.spec.rules.map((rule): GroupRuleSpec => {
      const addresses = rule.groups.flatMap((name) => addressesOf(name, group.meta.tenant))
      const { direction, fromPort, protocol, toPort } = rule
      const isForAll = rule.cidrs.length + rule.groups.length === 0
      const peers = [...new Set([...rule.cidrs, ...addresses])].sort()
      const what = { direction, protocol, fromPort, toPort: toPort || fromPort }
      return isForAll ? what : { ...what, peers }
    })

    addItems(group.meta.uid, group.meta.name, members, rules)
    for (const port of members) inGroups.add(port)
  }

  // The ports that have left their last group are in groups that allow nothing.
  for (const direction of ['Ingress', 'Egress'] as const) {
    const members = ports.filter((port) => port.closed?.includes(direction) && !inGroups.has(port))
    const nothing: GroupRuleSpec = { direction, protocol: 'Any', fromPort: 0, toPort: 0, peers: [] }
    const name = `closed-${direction.toLowerCase()}`
    addItems(name, name, members, [nothing])
  }

  return byNode
}
