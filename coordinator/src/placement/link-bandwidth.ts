/** Checks the bandwidth reservations of placed VMs after a spec change or a link failure. */
import { formatBitRate, inOneUnit } from '@keelson/shared/bit-rate'
import { KeelsonError } from '@keelson/shared/errors'
import { type NetworkReservation, sameData } from '@keelson/shared/model'
import { remainingCapacity, remainingForFailover } from './choose/index.ts'
import type { Amount, PlacedVm } from './fleet/index.ts'
import { linkRule } from './rules/index.ts'
import { type FleetView, linkAmounts, migrationName, networkReservations } from './view/index.ts'

/** The VM's links on a node whose reservations exceed their current speed. */
export function oversubscribedLinks(
  { fleet, links, state }: FleetView,
  parts: readonly NetworkReservation[],
  node: number,
): string[] {
  return linkAmounts(state, fleet, links, parts).flatMap(({ column }) => {
    const { capacity, name, used } = fleet.columns[column]!
    if (used[node]! <= capacity[node]!) return []

    const link = `link ${fleet.nodes[node]!.links?.[name]} of ${fleet.nodes[node]!.name}`
    if (capacity[node] === 0) {
      return `${link} is down, but ${formatBitRate(used[node]!)} are reserved`
    }

    const { numbers, unit } = inOneUnit(used[node]!, capacity[node]!)
    return `${link} has a capacity of ${numbers[1]} ${unit}, but ${numbers[0]} are reserved`
  })
}

/**
 * Checks that the bandwidth fits on the VM's node, migration target and failover node. Existing
 * reservations are kept. Raises RESOURCE_EXHAUSTED with the remainder, or names an unknown link.
 */
export function checkBandwidthInPlace(
  view: FleetView,
  vm: string,
  parts: readonly NetworkReservation[],
): void {
  const { fleet, links, state } = view
  const before = networkReservations(state.virtualMachines.get(vm)?.spec.interfaces ?? [])
  if (parts.length === 0 || sameData(parts, before)) return

  const wanted = linkAmounts(state, fleet, links, parts)
  const placed = fleet.vms.get(vm)
  const coming = fleet.vms.get(migrationName(vm))
  for (const one of [placed, coming]) {
    if (!one) continue

    for (const part of parts) {
      const problem = linkRule(view, part).check(one.node)
      if (problem !== null) refuse(problem)
    }

    checkLinks(view, one, one.node, wanted, (column) => remainingCapacity(fleet, one.node, column))
  }

  if (!placed || placed.failoverNode < 0) return

  const domain = fleet.lossDomains[placed.node]!
  checkLinks(view, placed, placed.failoverNode, wanted, (column) =>
    fleet.columns[column]!.reserve
      ? remainingForFailover(fleet, placed.failoverNode, domain, column)
      : Infinity,
  )
}

function checkLinks(
  { fleet }: FleetView,
  { amounts }: PlacedVm,
  node: number,
  wanted: readonly Amount[],
  left: (column: number) => number,
): void {
  for (const { amount, column } of wanted) {
    const has = amounts.find((one) => one.column === column)?.amount ?? 0
    const free = Math.max(0, left(column) + has)
    if (amount <= has || amount <= free) continue

    const { links, name } = fleet.nodes[node]!
    const { capacity, name: row } = fleet.columns[column]!
    const { numbers, unit } = inOneUnit(free, capacity[node]!, amount)
    const [most, all, asked] = numbers
    refuse(
      `not enough bandwidth on link ${links?.[row]} of node ${name}: ${most} of ${all} ${unit} available, ${asked} ${asked === 1 ? 'is' : 'are'} requested`,
    )
  }
}

function refuse(problem: string): never {
  throw new KeelsonError('RESOURCE_EXHAUSTED', problem, {
    reason: 'not-placeable',
    details: ['move the VM to a node with more free bandwidth'],
  })
}
