/** Prometheus metrics of fencers, BMCs and fencing attempts. */
import type { Term } from '../../api/index.ts'
import { nodesWithBmc } from '../../kinds/index.ts'
import { gauge, type Metric } from './exposition.ts'

/** Nodes without a fencer have no samples. */
export function fencingMetrics({ pipeline, power }: Term): readonly Metric[] {
  const { attempts, fencerCount } = power.status()
  const bmcs = nodesWithBmc(pipeline.state.nodes).map(({ meta, status }) => ({
    labels: { node: meta.name },
    ...status.power!,
  }))

  return [
    gauge('fencer_sessions', 'Number of connected fencers.', [{ value: fencerCount }]),
    gauge(
      'node_bmc_usable',
      "Whether every fencer of the node passed the last check of the node's BMC.",
      bmcs.map(({ labels, problem }) => ({ labels, value: Number(problem === '') })),
    ),
    gauge(
      'node_powered_on',
      "Whether the node's BMC reports power on; absent while it cannot be read.",
      bmcs
        .filter(({ state }) => state !== 'Unknown')
        .map(({ labels, state }) => ({ labels, value: Number(state === 'On') })),
    ),
    {
      name: 'keelson_fencing_attempts_total',
      help: 'Automatic fencing attempts by result.',
      type: 'counter',
      samples: Object.entries(attempts).map(([result, value]) => ({ labels: { result }, value })),
    },
  ]
}
