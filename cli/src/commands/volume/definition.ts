/** Configures the generic resource commands, such as `list`, `show` and `delete`, for volumes. */

import type { Volume } from '@keelson/shared/api'
import type { Resource } from '../../resource/index.ts'
import { text } from '../../verb/index.ts'
import { describeVolume } from './describe.ts'
import { volumeKind } from './kind.ts'
import { volumeManifest } from './manifest.ts'
import { fetchResyncs } from './resyncs.ts'
import { waitForVolume } from './wait.ts'

export const volumeDefinition: Resource<'Volume'> = {
  resource: 'Volume',
  kind: volumeKind,
  example: 'data',
  isTenantOwned: true,
  list: {
    filters: {
      node: text('name', 'only volumes with a replica on this node', { complete: 'node' }),
    },
    examples: ['volume list', 'volume list --node n1 -o wide', 'volume list -l app=db -o json'],
  },
  show: {
    summary: "show a volume's replicas, DRBD connections and device paths",
    async describe(session, volume: Volume) {
      const resyncs = await fetchResyncs(session, volume)
      return (to, nowMs) => describeVolume(volume, to, nowMs, resyncs)
    },
  },
  remove: {
    summary: 'delete a volume and its data',
    description: 'Fails while the volume has snapshots.',
  },
  wait: waitForVolume,
  manifest: volumeManifest,
}
