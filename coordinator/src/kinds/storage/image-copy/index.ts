/**
 * The image cache: each pool that needs an image gets one volume with it, from which others are
 * cloned. A clone costs no time or space if the pool can share blocks. Cache volumes may move, be
 * lost or be deleted, and are recreated on demand.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { findCatalogImage } from '@keelson/shared/image-catalog'
import {
  cloneSnapshotName,
  formatSize,
  type Image,
  isDiskful,
  isImageCopy,
  isWithin,
  localName,
  type ObjectMeta,
  type Volume,
  wasProvisioned,
} from '@keelson/shared/model'
import { startOperation } from '../../../operations/index.ts'
import { type Draft, poolId, type StateView } from '../../../state/index.ts'
import type { Stamp } from '../../common/command.ts'
import { requireFound, requireUnusedName } from '../../common/lookup.ts'
import { refuseInvalid, refusePrecondition } from '../../common/refuse.ts'
import { type PoolLocation, requirePoolCapacity } from '../replica/allocation.ts'

export { isImageCopy }

/** Raises INVALID_ARGUMENT for the name of an image cache volume, which nodes would overwrite. */
export function refuseImageCacheName(name: string): void {
  if (isImageCopy(localName(name))) {
    refuseInvalid(`volume name "${name}" is reserved for cached images`)
  }
}

/** Returns the image. Raises an error unless it is Ready and fits in a volume of `sizeBytes`. */
export function requireImage(state: StateView, name: string, sizeBytes: number): Image {
  if (!state.table('image').has(name) && findCatalogImage(localName(name))) {
    throw new KeelsonError('NOT_FOUND', `image "${name}" does not exist`, {
      details: [`import it from the catalog: keelson image create ${name}`],
    })
  }

  const image = requireFound(state.table('image').get(name), 'image', name)
  const { message, phase } = image.status
  if (phase !== 'Ready') {
    const detail = message === '' ? '' : `: ${message}`
    refusePrecondition(`image "${name}" is ${phase}${detail}`, 'to follow it: keelson image watch')
  }

  const minimumBytes = image.status.sizeBytes
  if (sizeBytes < minimumBytes) {
    const sizes = `has ${formatSize(minimumBytes)}, a volume of ${formatSize(sizeBytes)}`
    refuseInvalid(`image "${name}" ${sizes} is too small`)
  }

  return image
}

/**
 * If a new volume is to be created from an image, starts the operation that clones it from the
 * image's cache volume in `firstPool`. Returns the spec with the snapshot to clone from, or the
 * unchanged spec if there is no image. Raises RESOURCE_EXHAUSTED if the pool is too small.
 */
export function prepareVolumeFromImage(
  draft: Draft,
  { meta, spec }: Pick<Volume, 'meta' | 'spec'>,
  firstPool: PoolLocation,
): Volume['spec'] {
  if (spec.image === undefined) return spec

  const { state } = draft
  const image = requireImage(state, spec.image, spec.sizeBytes)
  if (!state.nodes.get(firstPool.node)?.status.capabilities.includes('image')) {
    refusePrecondition(
      `node ${firstPool.node} cannot import images: qemu-img is not installed`,
      'apt-get install qemu-utils there, or choose other nodes with --node',
    )
  }

  requireImageUsable(image, meta.tenant ?? '')

  // Besides the volume, the pool needs space for a temporary snapshot of the cache volume, and for
  // the cache volume itself if that does not exist yet.
  const imageCopies = state.volumes.has(imageCacheVolumeIn(state, image, firstPool)) ? 1 : 2
  requirePoolCapacity(state, firstPool, spec.sizeBytes + imageCopies * image.status.sizeBytes)

  const message = `waiting for image ${spec.image}`
  startOperation(draft, 'VolumeClone', `volume/${meta.name}`, message, meta.uid)
  return { ...spec, sourceSnapshot: cloneSnapshotName(image.meta.uid, meta.uid) }
}

/**
 * Whether the volume was created from an image whose name now belongs to another image. The name of
 * the volume's source snapshot records the UID of its image.
 */
export function isFromReplacedImage(state: StateView, volume: Volume | undefined): boolean {
  const image = state.table('image').get(volume?.spec.image ?? '')
  if (!volume || !image) return false

  return volume.spec.sourceSnapshot !== cloneSnapshotName(image.meta.uid, volume.meta.uid)
}

/**
 * Images are immutable, so a create that names one can be repeated. Raises ALREADY_EXISTS for
 * `existing` if one of its `volumes` has the data of an earlier image of that name instead.
 */
export function refuseReplacedImage(
  state: StateView,
  noun: string,
  existing: { readonly meta: ObjectMeta },
  volumes: readonly string[],
  stamp: Stamp,
): void {
  const stale = volumes
    .map((name) => state.volumes.get(name))
    .find((one) => isFromReplacedImage(state, one))
  if (!stale) return

  const remedy = `it is from an earlier image "${stale.spec.image}", so choose another name, or delete it first`
  requireUnusedName(noun, existing, stamp, remedy)
}

/** Raises FAILED_PRECONDITION if the image belongs to an unrelated tenant. */
function requireImageUsable({ meta }: Image, tenant: string): void {
  const owner = meta.tenant ?? ''

  // An empty name stands for the administrator, who counts as an ancestor of every tenant.
  const isSameLineage = isWithin(tenant, owner) || isWithin(owner, tenant)
  if (!isSameLineage) {
    refusePrecondition(
      `image "${meta.name}" belongs to tenant "${owner}", so tenant "${tenant}" cannot use it`,
      'use one of its own images, or a shared one',
    )
  }
}

/** The name of the image's cache volume in a pool, whether or not that volume exists. */
export function imageCacheVolumeIn(
  state: StateView,
  { meta }: Image,
  { node, pool }: PoolLocation,
): string {
  const poolUid = requireFound(state.pools.get(poolId(node, pool)), 'pool', `${node}/${pool}`).meta
    .uid

  return `image-${meta.uid.slice(0, 8)}-${poolUid.slice(0, 8)}`
}

/**
 * After an image's cache volume has been deleted, removes it from the image's list of copies. An
 * image that is being deleted is removed together with its last copy.
 */
export function removeImageCacheEntry(draft: Draft, name: string): void {
  if (!isImageCopy(name)) return

  for (const id of draft.state.table('image').sortedIds()) {
    const image = draft.get('image', id)
    if (!image?.status.copies.some(({ volume }) => volume === name)) continue

    const copies = image.status.copies.filter(({ volume }) => volume !== name)
    if (copies.length > 0 || image.status.phase !== 'Deleting') {
      draft.put('image', id, { ...image, status: { ...image.status, copies } })
    } else {
      draft.remove('image', id)
      draft.event('Normal', 'ImageDeleted', `image/${id}`, 'removed from all nodes')
    }
  }
}

/** The cache volumes on a node to which the image has yet to be written. */
export function pendingImageWrites(
  state: StateView,
  { status }: Image,
  node: string,
): readonly Volume[] {
  return status.copies.flatMap(({ volume, written }) => {
    const record = state.volumes.get(volume)
    if (!record || written || record.meta.deletionRequestedAt) return []

    const isOnNode = record.status.replicas.some(
      (replica) => replica.node === node && isDiskful(replica),
    )

    return isOnNode ? [record] : []
  })
}

/**
 * Whether a volume is a cached image that should be deleted now: its node or pool is cordoned, no
 * clone is reading a snapshot of it, and no new volume on the node is waiting for an image.
 */
export function isEvictableImageCache(state: StateView, { meta, status }: Volume): boolean {
  const [replica] = status.replicas
  if (!isImageCopy(meta.name) || !replica || meta.deletionRequestedAt !== undefined) return false

  const { node, pool } = replica
  const isSchedulable =
    state.nodes.get(node)?.spec.schedulable === true &&
    state.pools.get(poolId(node, pool))?.spec.cordoned !== true
  if (isSchedulable || state.nodeIndex.snapshotsOf(meta.name).size > 0) return false

  const awaitsImage = (name: string) => {
    const volume = state.volumes.get(name)
    return volume?.spec.image !== undefined && !volume.status.replicas.some(wasProvisioned)
  }

  return ![...state.nodeIndex.volumesOn(node)].some(awaitsImage)
}
