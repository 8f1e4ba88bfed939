/** Exports Prometheus metrics of the nodes' archive of the cluster state. */
import type { ArchiveKeeperPhase, ArchiveStatus } from '@keelson/shared/model'
import { gauge, type Metric } from './exposition.ts'

const PHASES: readonly ArchiveKeeperPhase[] = ['Current', 'Behind', 'Failed', 'Offline']

/** Whether a lost store could be recovered, and from how many nodes. */
export function archiveMetrics(status: ArchiveStatus | undefined): readonly Metric[] {
  const keepers = status?.keepers ?? []
  return [
    gauge(
      'state_archive_recoverable',
      '1 if a connected node has the latest cluster state in its archive.',
      [{ value: Number(status?.recoverable === true) }],
    ),
    gauge(
      'state_archive_keepers',
      'Number of nodes that keep the archive of the cluster state, by phase.',
      PHASES.map((phase) => ({
        labels: { phase },
        value: keepers.filter((keeper) => keeper.phase === phase).length,
      })),
    ),
  ]
}
