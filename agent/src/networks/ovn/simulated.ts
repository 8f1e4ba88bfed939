/**
 * The network driver of simulated nodes. It validates like the real one, and carries no packets.
 */
import type { BatchDriver } from '../../reconcile/index.ts'
import { KINDS, type NetworkKind, readDocument, type Wanted } from './desired-state.ts'
import { NOTHING_KNOWN, reportOf } from './status.ts'

/** Reports every valid item as applied at once. No port has an interface. */
export function simulateNetworks(node: string): BatchDriver<NetworkKind> {
  // Simulated nodes share one tunnel address, which must not count as unreachable.
  let problems: Pick<Wanted, 'refusals' | 'unreached'> = {
    refusals: new Map(),
    unreached: new Map(),
  }
  let known = NOTHING_KNOWN
  return {
    mode: 'Batch',
    name: 'networks',
    kinds: KINDS,
    capabilities: () => KINDS,
    accept(items) {
      problems = { ...problems, refusals: readDocument(items, node).refusals }
      known = { ...NOTHING_KNOWN, settled: new Set(items) }
    },
    report: (item) => reportOf(item, problems, known, node),
  }
}
