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
  return linkAmounts(state, fleet, links, reservations).flatMap(({ column }) => {
    const { capacity, name, used } = fleet.columns[column]!
    if (used[node]! <= capacity[node]!) return []

    const link = `link ${fleet.nodes[node]!.links?.[name]} of ${fleet.nodes[node]!.name}`
    if (capacity[node] === 0) {
      return `${link} is down, but ${formatBitRate(used[node]!)} are reserved`
    }

    const { numbers, unit } = inOneUnit(used[node]!, capacity[node]!)
    const [reserved, speed] = numbers
    return `${link} has a capacity of ${speed} ${unit}, but ${reserved} are reserved`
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
  const before = networkReservations(state.virtualMachines.get(vm)?.spec.interfaces ?? [])
  if (reservations.length === 0 || sameData(reservations, before)) return

  const requested = linkAmounts(state, fleet, links, reservations)
  const placed = fleet.vms.get(vm)
  const migration = fleet.vms.get(migrationName(vm))
  for (const placement of [placed, migration]) {
    if (!placement) continue

    for (const reservation of reservations) {
      const problem = linkRule(view, reservation).check(placement.node)
      if (problem !== null) refuse(problem)
    }

    checkLinks(view, placement, placement.node, requested, (column) =>
      remainingCapacity(fleet, placement.node, column),
    )
  }

  if (!placed || placed.failoverNode < 0) return

  // The failover node limits only those links on which failover bandwidth is reserved.
  const domain = fleet.lossDomains[placed.node]!
  checkLinks(view, placed, placed.failoverNode, requested, (column) =>
    fleet.columns[column]!.reserve
      ? remainingForFailover(fleet, placed.failoverNode, domain, column)
      : Infinity,
  )
}

/**
 * Raises RESOURCE_EXHAUSTED if a VM's `requested` bandwidth does not fit on a link of `node`. Each
 * column identifies a link, and `remaining` gives its unreserved bandwidth. The VM may always keep
 * the bandwidth that it has already reserved.
 */
function checkLinks(
  { fleet }: FleetView,
  { amounts }: PlacedVm,
  node: number,
  requested: readonly Amount[],
  remaining: (column: number) => number,
): void {
  for (const { amount, column } of requested) {
    const alreadyReserved = amounts.find((demand) => demand.column === column)?.amount ?? 0
    const free = Math.max(0, remaining(column) + alreadyReserved)
    if (amount <= alreadyReserved || amount <= free) continue

    const { links, name } = fleet.nodes[node]!
    const { capacity, name: columnName } = fleet.columns[column]!
    const { numbers, unit } = inOneUnit(free, capacity[node]!, amount)
    const [available, total, needed] = numbers
    refuse(
      `not enough bandwidth on link ${links?.[columnName]} of node ${name}: ${available} of ${total} ${unit} available, ${needed} ${needed === 1 ? 'is' : 'are'} requested`,
    )
  }
}

function refuse(problem: string): never {
  throw new KeelsonError('RESOURCE_EXHAUSTED', problem, {
    reason: 'not-placeable',
    details: ['move the VM to a node with more free bandwidth'],
  })
}
