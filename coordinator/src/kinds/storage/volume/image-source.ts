/** Prepares the source of a volume that is created from an image: the cache volume in its pool. */
import { KeelsonError } from '@keelson/shared/errors'
import { alignUp, type Image, VOLUME_ALIGNMENT_BYTES, type Volume } from '@keelson/shared/model'
import { type Draft, firstReplica } from '../../../state/index.ts'
import { newMeta } from '../../common/lookup.ts'
import { imageCacheVolumeIn } from '../image-copy/index.ts'
import { newReplicas, type PoolLocation, requirePoolCapacity } from '../replica/allocation.ts'
import { whyReserveIsUsed } from '../replica/pool-space.ts'
import { withStatus } from '../replica/status.ts'
import { putVolume } from '../replica/volume-record.ts'
import { snapshotSourceReplicas, takeSnapshots } from '../snapshot/snapshot.ts'

/**
 * A volume with an image is cloned from a snapshot of that image's cache volume in the same pool.
 * Each call takes one step toward that snapshot, and returns a progress message:
 * 1. create the cache volume,
 * 2. wait until the node has written the image to it,
 * 3. take the snapshot.
 */
export function prepareImageSource(draft: Draft, volume: Volume, imageName: string): string {
  const { state } = draft
  const image = draft.get('image', imageName)
  const replica = firstReplica(volume)
  if (!image || !replica) return `image "${imageName}" is gone`

  // The disk of a VM cannot be deleted when its pool is full, so it waits.
  const shortage = whyReserveIsUsed(state, withStatus(volume, { replicas: [replica] }))
  if (shortage !== undefined) return shortage

  const name = imageCacheVolumeIn(state, image, replica)
  const cacheVolume = draft.get('volume', name)
  try {
    if (!cacheVolume) return createCacheVolume(draft, image, name, replica)

    const { message = '', written = false } =
      image.status.copies.find((entry) => entry.volume === name) ?? {}
    if (!written) return `${replica.node}: ${message || `waits for volume ${name}`}`

    const { sourceSnapshot } = volume.spec
    const sources = snapshotSourceReplicas(state, cacheVolume)
    const requested = { name: sourceSnapshot, uid: draft.stamp.uid, volume: cacheVolume, sources }
    const labels = {}
    const isGroup = false
    takeSnapshots(draft, [requested], labels, isGroup)
    return `copying image ${imageName}`
  } catch (error) {
    // Errors such as missing capacity or an offline node are transient.
    return KeelsonError.from(error).message
  }
}

/**
 * Creates the unreplicated volume that caches an image in a pool, and tells the node to write the
 * image to it. Returns a progress message.
 */
function createCacheVolume(draft: Draft, image: Image, name: string, place: PoolLocation): string {
  const { state } = draft
  const { node, pool } = place
  const sizeBytes = alignUp(image.status.sizeBytes, VOLUME_ALIGNMENT_BYTES)
  requirePoolCapacity(state, place, sizeBytes)

  const labels = {}

  const alwaysUseDrbd = false
  putVolume(draft, {
    meta: newMeta(name, labels, draft.stamp),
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
      replicas: newReplicas(state, [place], alwaysUseDrbd),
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
