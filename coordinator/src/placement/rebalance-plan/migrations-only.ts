/** Restricts a rebalance to live migrations of some VMs, each to some nodes. */
import type { StateView } from '../../state/index.ts'
import { CPU, type Fleet } from '../fleet/index.ts'
import type { MoveRules } from '../rebalance-search/index.ts'
import { fleetView } from '../view/index.ts'

/** By VM name, the nodes to which it may migrate. */
export type MigrationTargets = Readonly<Record<string, readonly string[]>>

const EVALUATIONS_PER_TARGET = 60
const MAX_EVALUATIONS = 20_000

/** The millicores that VMs can use on each node that has any. */
export function cpuCapacityOf(state: StateView): ReadonlyMap<string, number> {
  const { fleet } = fleetView(state)
  const { capacity } = fleet.columns[CPU]!
  const entries = state.nodes
    .sortedIds()
    .map((name) => [name, capacity[fleet.nodeRow(name)] ?? 0] as const)

  return new Map(entries.filter(([, millis]) => millis > 0))
}

/** Pins all volumes, and the VMs without targets. */
export function pinAllBut(fleet: Fleet, targets: MigrationTargets): void {
  for (const volume of [...fleet.volumes.values()]) fleet.putVolume({ ...volume, pinned: true })

  for (const vm of [...fleet.vms.values()]) {
    if (!Object.hasOwn(targets, vm.name)) fleet.putVm({ ...vm, pinned: true })
  }
}

/** Closes all nodes to a VM but its own and its targets. */
export function limitedToTargets(rules: MoveRules, targets: MigrationTargets): MoveRules {
  return {
    ...rules,
    vmNodes(name, fleet) {
      const open = rules.vmNodes(name, fleet)
      const { node } = fleet.vms.get(name)!
      const names = Object.hasOwn(targets, name) ? targets[name]! : []
      const mask = new Uint8Array(fleet.nodeCount)
      for (const row of [node, ...names.map((target) => fleet.nodeRow(target))]) {
        if (row >= 0) mask[row] = open?.[row] ?? 1
      }

      return mask
    },
  }
}

/** The search space is small, and the caller has decided already which moves are worth making. */
export function searchOptionsFor(targets: MigrationTargets): {
  readonly evaluations: number
  readonly thrift: number
} {
  const count = Object.values(targets).flat().length
  return { evaluations: Math.min(MAX_EVALUATIONS, EVALUATIONS_PER_TARGET * count), thrift: 0 }
}
