/** Prometheus metrics for rescue mode and automatic rebalancing. */
import { movesOfLastDay } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { gauge, type Metric } from './exposition.ts'

/** Both are counts for the whole cluster. */
export function vmOperationMetrics(state: StateView, now: number): readonly Metric[] {
  const rescued = [...state.virtualMachines.values()].filter(({ status }) => status.rescue)
  return [
    gauge('vms_in_rescue_mode', 'Number of VMs in rescue mode.', [{ value: rescued.length }]),
    gauge('rebalance_automatic_moves', 'Automatic migrations started in the last 24 hours.', [
      { value: movesOfLastDay(state, now) },
    ]),
  ]
}
