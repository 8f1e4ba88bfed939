/** Defines the API resource for volumes. */
import { volumeCodec } from '@keelson/shared/codec'
import { isImageCopy } from '@keelson/shared/model'
import { findNode } from '../../common/lookup.ts'
import { defineResource } from '../../kind.ts'
import { volumeCheck } from './convergence.ts'

/** Volumes in the API. */
export const volumes = defineResource({
  message: 'Volume',
  kind: 'volume',
  codec: volumeCodec,
  isInternal: ({ meta, status }) => status.temporaryFor !== undefined || isImageCopy(meta.name),
  convergence: volumeCheck,
  selects({ node = '' }, state) {
    // A request that names no node needs no filter.
    if (node === '') return undefined

    const names = state.nodeIndex.volumesOn(findNode(state, node).meta.name)
    return ({ meta }) => names.has(meta.name)
  },
})
