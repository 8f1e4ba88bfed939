/** Checks the bandwidth reservations of placed VMs after a spec change or a link failure. */
import { formatBitRate, inOneUnit } from '@keelson/shared/bit-rate'
import { KeelsonError } from '@keelson/shared/errors'
import { type NetworkReservation, sameData } from '@keelson/shared/model'
import { remainingCapacity, remainingForFailover } from './choose/index.ts'
import type { Amount, PlacedVm } from './fleet/index.ts'
import { linkRule } from './rules/index.ts'
import { type FleetView, linkAmounts, migrationName, networkReservations } from './view/index.ts'

/**
 * Describes each network link of a node that a VM's `reservations` use, and on which all VMs
 * together reserve more bandwidth than the link currently has.
 */
export function oversubscribedLinks(
  { fleet, links, state }: FleetView,
  reservations: readonly NetworkReservation[],
  node: number,
): string[] {
  // The fleet counts each link's bandwidth as a resource (column), like memory.
  return linkAmounts(state, fleet, links, reservations).flatMap(({ column }) => {
    const { capacity, name: columnName, used } = fleet.columns[column]!
    if (used[node]! <= capacity[node]!) return []

    const { links: linkNameByColumn, name: nodeName } = fleet.nodes[node]!
    const link = `link ${linkNameByColumn?.[columnName]} of ${nodeName}`
    if (capacity[node] === 0) {
      return `${link} is down, but ${formatBitRate(used[node]!)} are reserved`
    }

    const { numbers, unit } = inOneUnit(used[node]!, capacity[node]!)
    const [usedInUnit, capacityInUnit] = numbers
    return `${link} has a capacity of ${capacityInUnit} ${unit}, but ${usedInUnit} are reserved`
  })
}

/**
 * Checks that changed bandwidth reservations fit on the VM's node, migration target and failover
 * node. A VM may keep the bandwidth that it already has. Raises RESOURCE_EXHAUSTED, which states
 * the available bandwidth or names an unknown link.
 */
export function checkBandwidthInPlace(
  view: FleetView,
  vm: string,
  reservations: readonly NetworkReservation[],
): void {
  const { fleet, links, state } = view
  const oldReservations = networkReservations(state.virtualMachines.get(vm)?.spec.interfaces ?? [])
  if (reservations.length === 0 || sameData(reservations, oldReservations)) return

  const bandwidthPerLink = linkAmounts(state, fleet, links, reservations)

  // A migrating VM has a second entry in the fleet, on its target node.
  const current = fleet.vms.get(vm)
  const migrationTarget = fleet.vms.get(migrationName(vm))
  for (const placement of [current, migrationTarget]) {
    if (!placement) continue

    for (const reservation of reservations) {
      const unknownLinkReason = linkRule(view, reservation).check(placement.node)
      if (unknownLinkReason !== null) refuse(unknownLinkReason)
    }

    checkLinks(view, placement, placement.node, bandwidthPerLink, (column) =>
      remainingCapacity(fleet, placement.node, column),
    )
  }

  if (!current || current.failoverNode < 0) return

  // The failover node limits only those links on which failover bandwidth is reserved.
  const vmDomain = fleet.lossDomains[current.node]!
  checkLinks(view, current, current.failoverNode, bandwidthPerLink, (column) =>
    fleet.columns[column]!.reserve
      ? remainingForFailover(fleet, current.failoverNode, vmDomain, column)
      : Infinity,
  )
}

/**
 * Raises RESOURCE_EXHAUSTED if a VM's requested bandwidth does not fit on a link of `node`. Each
 * column identifies a link, and `remaining` gives its unreserved bandwidth. The VM may always keep
 * the bandwidth that it has already reserved.
 */
function checkLinks(
  { fleet }: FleetView,
  { amounts: reservedByVm }: PlacedVm,
  node: number,
  bandwidthPerLink: readonly Amount[],
  remaining: (column: number) => number,
): void {
  for (const { amount: requested, column } of bandwidthPerLink) {
    const alreadyReserved = reservedByVm.find((entry) => entry.column === column)?.amount ?? 0
    const available = Math.max(0, remaining(column) + alreadyReserved)
    if (requested <= alreadyReserved || requested <= available) continue

    const { links: linkNameByColumn, name: nodeName } = fleet.nodes[node]!
    const { capacity, name: columnName } = fleet.columns[column]!
    const { numbers, unit } = inOneUnit(available, capacity[node]!, requested)
    const [availableInUnit, capacityInUnit, requestedInUnit] = numbers
    refuse(
      `not enough bandwidth on link ${linkNameByColumn?.[columnName]} of node ${nodeName}: ` +
        `${availableInUnit} of ${capacityInUnit} ${unit} available, ` +
        `${requestedInUnit} ${requestedInUnit === 1 ? 'is' : 'are'} requested`,
    )
  }
}

function refuse(problem: string): never {
  throw new KeelsonError('RESOURCE_EXHAUSTED', problem, {
    reason: 'not-placeable',
    details: ['move the VM to a node with more free bandwidth'],
  })
}
