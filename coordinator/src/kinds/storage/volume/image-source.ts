/** Prepares the source of a volume that is created from an image: the cache volume in its pool. */
import { KeelsonError } from '@keelson/shared/errors'
import { alignUp, type Image, VOLUME_ALIGNMENT_BYTES, type Volume } from '@keelson/shared/model'
import { type Draft, firstReplica } from '../../../state/index.ts'
import { newMeta } from '../../common/lookup.ts'
import { imageCacheVolumeIn } from '../image-copy/index.ts'
import { newReplicas, type PoolLocation, requirePoolCapacity } from '../replica/allocation.ts'
import { putVolume } from '../replica/volume-record.ts'
import { snapshotSourceReplicas, takeSnapshots } from '../snapshot/snapshot.ts'

/**
 * Sees to it that there is a snapshot that the volume can be made of, and says what that waits for.
 * Each call takes one step of it.
 */
export function prepareImageSource(draft: Draft, volume: Volume, imageName: string): string {
  const { state } = draft
  const image = draft.get('image', imageName)
  const first = firstReplica(volume)
  if (!image || !first) return `image "${imageName}" is gone`

  const name = imageCacheVolumeIn(state, image, first)
  const copy = draft.get('volume', name)
  try {
    if (!copy) return makeCopy(draft, image, name, first)

    const { message = '', written = false } =
      image.status.copies.find((one) => one.volume === name) ?? {}
    if (!written) return `${first.node}: ${message || `waits for volume ${name}`}`

    const { sourceSnapshot } = volume.spec
    const sources = snapshotSourceReplicas(state, copy)
    const wanted = { name: sourceSnapshot, uid: draft.stamp.uid, volume: copy, sources }
    takeSnapshots(draft, [wanted], {}, false)
    return `copying image ${imageName}`
  } catch (error) {
    // Errors such as missing capacity or an offline node are transient.
    return KeelsonError.from(error).message
  }
}

function makeCopy(draft: Draft, image: Image, name: string, place: PoolLocation): string {
  const { state } = draft
  const { node, pool } = place
  const sizeBytes = alignUp(image.status.sizeBytes, VOLUME_ALIGNMENT_BYTES)
  requirePoolCapacity(state, place, sizeBytes)
  putVolume(draft, {
    meta: newMeta(name, {}, draft.stamp),
    spec: {
      sizeBytes,
      storageClass: '',
      pool,
      replicas: 1,
      nodes: [node],
      sourceSnapshot: '',
    },
    status: {
      phase: 'Pending',
      conditions: [],
      actualSizeBytes: 0,
      replicas: newReplicas(state, [place], '', false),
    },
  })

  const others = image.status.copies.filter(({ volume }) => volume !== name)
  const copies = [...others, { volume: name, written: false, message: '' }]
  draft.put('image', image.meta.name, { ...image, status: { ...image.status, copies } })
  draft.touchNode(node)

  const message = `image ${image.meta.name} in pool ${node}/${pool}`
  draft.event('Normal', 'VolumeCreated', `volume/${name}`, message)
  return `${node} is downloading image ${image.meta.name}`
}
