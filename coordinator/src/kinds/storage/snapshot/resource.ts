/** Defines the API resource for volume snapshots. */
import { snapshotCodec } from '@keelson/shared/codec'
import { isHidden } from '@keelson/shared/model'
import { findVolume } from '../../common/lookup.ts'
import { defineResource } from '../../kind.ts'
import { snapshotCheck } from './convergence.ts'

/** Snapshots in the API, without the hidden ones. */
export const snapshots = defineResource({
  message: 'Snapshot',
  kind: 'snapshot',
  codec: snapshotCodec,
  convergence: snapshotCheck,
  selects({ volume = '' }, state) {
    if (volume !== '') findVolume(state, volume)
    return ({ meta, spec }) => !isHidden(meta.name) && (volume === '' || spec.volume === volume)
  },
})
