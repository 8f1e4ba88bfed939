/** Restricts a rebalance to live migrations of the given VMs, each to its given target nodes. */
import type { StateView } from '../../state/index.ts'
import { CPU, type Fleet } from '../fleet/index.ts'
import type { MoveRules } from '../rebalance-search/index.ts'
import { fleetView } from '../view/index.ts'

/** By VM name, the nodes to which it may migrate. */
export type MigrationTargets = Readonly<Record<string, readonly string[]>>

const EVALUATIONS_PER_TARGET = 60
const MAX_EVALUATIONS = 20_000

/** The CPU capacity for VMs in millicores, by node name. Nodes without capacity are omitted. */
export function cpuCapacityOf(state: StateView): ReadonlyMap<string, number> {
  const { fleet } = fleetView(state)
  const { capacity } = fleet.columns[CPU]!
  const entries = state.nodes
    .sortedIds()
    .map((name) => [name, capacity[fleet.nodeRow(name)] ?? 0] as const)

  return new Map(entries.filter(([, millis]) => millis > 0))
}

/** Marks every volume, and every VM that is not listed in `targets`, as immovable. */
export function pinAllBut(fleet: Fleet, targets: MigrationTargets): void {
  for (const volume of [...fleet.volumes.values()]) fleet.putVolume({ ...volume, pinned: true })

  for (const vm of [...fleet.vms.values()]) {
    if (!Object.hasOwn(targets, vm.name)) fleet.putVm({ ...vm, pinned: true })
  }
}

/** Restricts each VM to its current node and its migration targets. */
export function limitedToTargets(rules: MoveRules, targets: MigrationTargets): MoveRules {
  return {
    ...rules,
    vmNodes(name, fleet) {
      const allowedByRules = rules.vmNodes(name, fleet)
      const { node: currentNode } = fleet.vms.get(name)!
      const targetNames = Object.hasOwn(targets, name) ? targets[name]! : []
      const targetNodes = targetNames.map((target) => fleet.nodeRow(target))

      // 1 marks an allowed node. Each must still pass the VM's own rules, if it has any.
      const mask = new Uint8Array(fleet.nodeCount)
      for (const node of [currentNode, ...targetNodes]) {
        const isInFleet = node >= 0
        if (isInFleet) mask[node] = allowedByRules?.[node] ?? 1
      }

      return mask
    },
  }
}

/**
 * The search options for a rebalance that is limited to given migration targets. Few evaluations
 * suffice, because there are few possible moves. The penalty for copying data (`thrift`) is 0,
 * because the caller has already decided which moves are worthwhile.
 */
export function searchOptionsFor(targets: MigrationTargets): {
  readonly evaluations: number
  readonly thrift: number
} {
  const targetCount = Object.values(targets).flat().length
  return { evaluations: Math.min(MAX_EVALUATIONS, EVALUATIONS_PER_TARGET * targetCount), thrift: 0 }
}
