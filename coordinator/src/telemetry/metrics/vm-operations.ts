/** Prometheus metrics for held VMs, rescue mode and automatic rebalancing. */
import { movesOfLastDay, VM_HOLDS } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { gauge, type Metric } from './exposition.ts'

/** All are counts for the whole cluster. */
export function vmOperationMetrics(state: StateView, now: number): readonly Metric[] {
  const rescued = [...state.virtualMachines.values()].filter(({ status }) => status.rescue)
  const holds = [...state.virtualMachines.values()].flatMap(
    ({ status }) => status.conditions.find(({ type }) => type === 'Held')?.reason ?? [],
  )

  const held = VM_HOLDS.map((reason) => ({
    labels: { reason },
    value: holds.filter((one) => one === reason).length,
  }))

  return [
    gauge('vms_held', 'Number of VMs that are kept from running, by cause.', held),
    gauge('vms_in_rescue_mode', 'Number of VMs in rescue mode.', [{ value: rescued.length }]),
    gauge('rebalance_automatic_moves', 'Automatic migrations started in the last 24 hours.', [
      { value: movesOfLastDay(state, now) },
    ]),
  ]
}
