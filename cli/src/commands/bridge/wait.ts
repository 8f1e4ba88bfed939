/** Waits until a bridge is ready or deleted. */
import { BridgePhase } from '@keelson/shared/api'
import { waiterFor } from '../../noun/index.ts'
import { bridgeKind, bridgePhase } from './kind.ts'

/** Waits until the bridge is ready, or gone; returns its last state. Raises as `waitFor` does. */
export const waitForBridge = waiterFor({
  resource: 'Bridge',
  kind: bridgeKind,
  isReady: ({ status }) => status?.phase === BridgePhase.BRIDGE_PHASE_READY,
  standing(bridge) {
    const summary = bridgePhase(bridge)
    const why = bridge.status?.message || 'no reason given'
    return { summary, problems: summary === 'Failed' ? [`${summary}: ${why}`] : [] }
  },
})
