/** Translates a requested rebalance objective into the function that the search minimizes. */
import { KeelsonError } from '@keelson/shared/errors'
import type { RebalanceObjective } from '@keelson/shared/model'
import { CPU, type Fleet, MEMORY } from '../fleet/index.ts'
import {
  capacityObjective,
  loadObjective,
  type Objective,
  SPREAD_OBJECTIVE,
} from '../rebalance-search/index.ts'
import type { FleetView } from '../view/index.ts'

/** CPU usage in millicores, by VM name. */
export type VmCpuLoads = ReadonlyMap<string, number>

/**
 * Converts the name of a rebalance objective to the function that the search minimizes. Offline,
 * cordoned and witness nodes do not count toward the score. Raises FAILED_PRECONDITION if the
 * objective needs metrics that are not collected.
 */
export function resolveObjective(
  view: FleetView,
  objective: RebalanceObjective,
  loads: VmCpuLoads,
): Objective {
  const excluded = Uint8Array.from(view.nodes, (node) =>
    node?.status.phase === 'Online' && node.spec.schedulable && !node.spec.witness ? 0 : 1,
  )

  switch (objective) {
    case 'Spread':
      return { ...SPREAD_OBJECTIVE, excluded }
    case 'Capacity':
      return { ...capacityObjective(meanWorkloadSize(view.fleet)), excluded }
    case 'Load':
      if (loads.size === 0) {
        throw missingMetricsError(
          'VM load is not measured: no node reports metrics for a running VM',
        )
      }

      return { ...loadObjective(loads, view.fleet.columns[CPU]!.capacity), excluded }
    case 'Wear':
      throw missingMetricsError('rebalancing by disk wear is not supported yet')
  }
}

function missingMetricsError(message: string): KeelsonError {
  return new KeelsonError('FAILED_PRECONDITION', message, {
    details: ['the objectives spread and capacity need no measurements'],
  })
}

/** The needs of a typical workload: the mean VM, or the mean volume if there are no VMs. */
function meanWorkloadSize(fleet: Fleet): Parameters<typeof capacityObjective>[0] {
  const { vms, volumes } = fleet
  const totalVolumeBytes = volumes.values().reduce((sum, volume) => sum + volume.sizeBytes, 0)
  if (vms.size === 0) {
    return { amounts: {}, storageBytes: totalVolumeBytes / Math.max(1, volumes.size) }
  }

  const meanPerVm = (column: number) => {
    const { used } = fleet.columns[column]!
    return used.reduce((sum, amount) => sum + amount, 0) / vms.size
  }

  return {
    amounts: { memory: meanPerVm(MEMORY), cpu: meanPerVm(CPU) },
    storageBytes: totalVolumeBytes / vms.size,
  }
}
