/** Formats a node's power state, BMC status and fencing mode for display. */
import { type NodePower, NodePowerState, nodePowerStateToJSON } from '@keelson/shared/api'
import { enumLabel, type Field } from '../../output/index.ts'

/** "On", "Off" or "Unknown"; empty for a node without a fencer. */
export function powerState(power: NodePower | undefined): string {
  return power ? enumLabel(nodePowerStateToJSON(power.state), 'NODE_POWER_STATE_') : ''
}

/** Whether and how the node can be fenced. */
export function fencingMode(power: NodePower | undefined): string {
  if (!power) return 'not configured'
  if (power.state === NodePowerState.NODE_POWER_STATE_UNKNOWN) return 'unavailable'
  return power.automatic ? 'automatic' : 'manual'
}

/** Fields for a description; none for a node without a fencer. */
export function powerFields(power: NodePower | undefined): readonly Field[] {
  if (!power) return []
  return [
    ['Power', powerState(power)],
    ['BMC', power.bmcAddress],
    ['BMC problem', power.problem, 'warning'],
    ['Fencing', fencingMode(power)],
    ['Fencers', power.fencers.join(', ')],
    ['Not fenced', power.notFencedReason, 'warning'],
  ]
}
