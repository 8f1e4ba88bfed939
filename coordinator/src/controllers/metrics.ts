/** Controller that writes current metrics to the history files. */
import type { Clock } from '@keelson/shared/runtime'
import type { NodePresence } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { collectSamples, type MetricsHistory } from '../telemetry/metrics-history/index.ts'

export interface MetricsControllerDeps {
  readonly clock: Clock
  readonly pipeline: Pipeline
  readonly presence: (node: string) => NodePresence | undefined
  /** Absent if no metrics history is kept. */
  readonly readings?: MetricsHistory | undefined
}

/** Records one sample. Offline nodes have no metrics. */
export async function recordMetricsHistory({
  clock,
  pipeline,
  presence,
  readings,
}: MetricsControllerDeps): Promise<void> {
  const metricsOf = (node: string) => {
    const present = presence(node)
    return present?.connected ? present.readings : undefined
  }

  await readings?.record(clock.now(), () => collectSamples(pipeline.state, metricsOf))
}
