/** Prometheus metrics of the encryption of DRBD and overlay traffic. */
import { transitEncryptionStatus } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { gauge, type Metric } from './exposition.ts'

/** Tunnel problems are in the findings metric. */
export function transitEncryptionMetrics(state: StateView): readonly Metric[] {
  const { nodes, phase } = transitEncryptionStatus(state)
  return [
    gauge('transit_encryption_enabled', 'Whether all nodes encrypt DRBD and overlay traffic.', [
      { value: Number(phase === 'Enabled') },
    ]),
    gauge('transit_encryption_nodes', 'Number of nodes that encrypt DRBD and overlay traffic.', [
      { value: nodes.filter(({ encrypted }) => encrypted).length },
    ]),
  ]
}
