/** Formats the cluster's replication settings. */
import type { ReplicationSettings } from '@keelson/shared/api'
import { describe, duration, type View } from '../../../output/index.ts'

/** The settings, under a heading if there is one. */
export function settingsView(settings: ReplicationSettings, json: unknown, heading = ''): View {
  const { evacuateFailingDisks, heal, healAfterMs, healMaximumOfflinePercent } = settings
  const { resyncPaused, resyncsPerNode } = settings
  return {
    json,
    names: ['cluster/replication'],
    human({ paint }) {
      const to = describe(paint)
      if (heading !== '') to.line(heading)

      to.fields([
        ['Lost replicas', heal ? 'are replaced' : 'are not replaced', heal ? 'plain' : 'warning'],
        ['After a node is offline for', duration(Number(healAfterMs))],
        ['Unless offline nodes exceed', `${healMaximumOfflinePercent}% of all nodes`],
        ['Pools on failing disks', evacuateFailingDisks ? 'are evacuated' : 'are not evacuated'],
        ['Concurrent resyncs per node', `${resyncsPerNode || 2}`],
        ['Copying', resyncPaused ? 'held' : 'enabled', resyncPaused ? 'warning' : 'plain'],
      ])

      return to.text()
    },
  }
}
