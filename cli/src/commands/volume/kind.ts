/** Defines the table columns and detail view of volumes. */

import type { Volume } from '@keelson/shared/api'
import { distinct, size, toneOf } from '../../output/index.ts'
import { type Kind, metaColumns } from '../../resource/index.ts'
import { describeVolume } from './describe.ts'
import {
  dataReplicas,
  formatVolumeSource,
  readyReplicaRatio,
  replicasOf,
  volumePhase,
} from './replicas.ts'
import { soleCopiesOf } from './safety.ts'

/** How volumes are shown. */
export const volumeKind: Kind<Volume> = {
  singular: 'volume',
  plural: 'volumes',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'SIZE', cell: ({ spec }) => size(spec?.sizeBytes), right: true },
    { title: 'PHASE', cell: volumePhase, tone: toneOf },
    { title: 'REPLICAS', cell: readyReplicaRatio },
    { title: 'POOL', cell: (volume) => distinct(dataReplicas(volume).map(({ pool }) => pool)) },
    { title: 'CLASS', cell: ({ spec }) => spec?.storageClass ?? '' },
    { title: 'NODES', cell: (volume) => distinct(dataReplicas(volume).map(({ node }) => node)) },
    {
      title: 'SOLE-COPY',
      cell: (volume) =>
        distinct(soleCopiesOf(volume).flatMap(({ node, remote }) => (remote ? [] : node))),
      wide: true,
    },
    {
      title: 'ATTACHED',
      cell: ({ status }) => distinct((status?.attachments ?? []).map(({ node }) => node)),
      wide: true,
    },
    {
      title: 'DEVICE',
      cell: (volume) => distinct(replicasOf(volume).map(({ devicePath }) => devicePath)),
      wide: true,
    },
    { title: 'SOURCE', cell: formatVolumeSource, wide: true },
    ...metaColumns<Volume>(nowMs),
  ],
  describe: (volume, to, nowMs) => describeVolume(volume, to, nowMs),
}
