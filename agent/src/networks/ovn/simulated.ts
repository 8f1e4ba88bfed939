/**
 * The network driver of simulated nodes. It validates like the real one, and carries no packets.
 */
import type { BatchDriver } from '../../reconcile/index.ts'
import {
  type DesiredNetworking,
  KINDS,
  type NetworkKind,
  readDesiredNetworking,
} from './desired-state.ts'
import { buildNetworkItemReport, NO_OBSERVED_NETWORKING } from './status.ts'

/** Reports every valid item as applied at once. No port has an interface. */
export function simulateNetworks(node: string): BatchDriver<NetworkKind> {
  // Simulated nodes share one tunnel address, which must not count as unreachable.
  let problems: Pick<DesiredNetworking, 'refusals' | 'unreached'> = {
    refusals: new Map(),
    unreached: new Map(),
  }
  let known = NO_OBSERVED_NETWORKING
  return {
    mode: 'Batch',
    name: 'networks',
    kinds: KINDS,
    capabilities: () => KINDS,
    accept(items) {
      problems = { ...problems, refusals: readDesiredNetworking(items, node).refusals }
      known = { ...NO_OBSERVED_NETWORKING, settled: new Set(items) }
    },
    report: (item) => buildNetworkItemReport(item, problems, known, node),
  }
}
