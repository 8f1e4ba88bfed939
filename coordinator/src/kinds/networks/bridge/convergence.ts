/** Says why a bridge is not as requested. */
import type { Bridge } from '@keelson/shared/model'
import {
  type ConvergenceCheck,
  notReady,
  type Problem,
  SETUP_DELAY_MS,
} from '../../common/convergence.ts'
import { isOnline } from '../../common/lookup.ts'
import { bridgeFailure } from '../network/uplink.ts'

const BRIDGE_DOWN: Problem = {
  reason: 'BridgeDown',
  urgency: 'Soon',
  one: 'Bridge {} or its uplink has failed',
  many: '{} bridges or their uplinks have failed',
  command: 'keelson bridge list',
}

const BRIDGE_NOT_READY = notReady('BridgeNotReady', 'bridge')

/** A bridge is as requested when it exists and its uplink works. */
export const bridgeCheck: ConvergenceCheck<Bridge> = {
  title: 'bridge',
  nodesOf: ({ spec }) => [spec.node],
  divergences(bridge, state) {
    const { spec, status } = bridge
    if (!isOnline(state, spec.node)) return []

    const failure = bridgeFailure(state, bridge)
    if (failure !== undefined) return [{ problem: BRIDGE_DOWN, message: failure }]
    if (status.phase === 'Ready') return []

    return [{ problem: BRIDGE_NOT_READY, message: status.message, delayMs: SETUP_DELAY_MS }]
  },
}
