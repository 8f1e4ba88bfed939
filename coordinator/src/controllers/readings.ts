/** Controller that writes current metrics to the history files. */
import type { Clock } from '@keelson/shared/runtime'
import type { Pipeline } from '../commit/index.ts'
import type { Presence } from '../kinds/index.ts'
import { type ReadingHistory, samplesOf } from '../readings/index.ts'

/** What the controller needs. */
export interface ReadingKeeperParts {
  readonly clock: Clock
  readonly pipeline: Pipeline
  readonly presence: (node: string) => Presence | undefined
  /** Absent if no metrics history is kept. */
  readonly readings?: ReadingHistory | undefined
}

/** Records one sample. Offline nodes have no metrics. */
export async function keepReadings({
  clock,
  pipeline,
  presence,
  readings,
}: ReadingKeeperParts): Promise<void> {
  const readingsOf = (node: string) => {
    const present = presence(node)
    return present?.connected ? present.readings : undefined
  }
  await readings?.record(clock.now(), () => samplesOf(pipeline.state, readingsOf))
}
