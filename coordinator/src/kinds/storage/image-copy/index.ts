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
  type Volume,
  wasProvisioned,
} from '@keelson/shared/model'
import { startOperation } from '../../../operations/index.ts'
import { type Draft, poolId, type StateView } from '../../../state/index.ts'
import { requireFound } from '../../common/lookup.ts'
import { refuseInvalid, refusePrecondition } from '../../common/refuse.ts'
import { type PoolLocation, requirePoolCapacity } from '../replica/allocation.ts'

export { isImageCopy }

/** The capability of agents that convert images unprivileged, and know all formats. */
export const IMAGE_SANDBOX_CAPABILITY = 'image-sandbox'

/** INVALID_ARGUMENT for a name that users cannot give: nodes write images to such volumes. */
export function refuseImageCacheName(name: string): void {
  if (isImageCopy(localName(name))) {
    refuseInvalid(`volume name "${name}" is reserved for cached images`)
  }
}

/** The image of that name, if a volume of that size can begin with it. */
export function requireImage(state: StateView, name: string, sizeBytes: number): Image {
  if (!state.table('image').has(name) && findCatalogImage(localName(name))) {
    throw new KeelsonError('NOT_FOUND', `image "${name}" does not exist`, {
      details: [`import it from the catalog: keelson image create ${name}`],
    })
  }

  const image = requireFound(state.table('image').get(name), 'image', name)
  const { message, phase } = image.status
  if (phase !== 'Ready') {
    const why = message === '' ? '' : `: ${message}`
    refusePrecondition(`image "${name}" is ${phase}${why}`, 'to follow it: keelson image watch')
  }

  const leastBytes = image.status.sizeBytes
  if (sizeBytes < leastBytes) {
    const sizes = `has ${formatSize(leastBytes)}, a volume of ${formatSize(sizeBytes)}`
    refuseInvalid(`image "${name}" ${sizes} is too small`)
  }

  return image
}

/**
 * Returns the spec of a new volume and starts caching its image, if it has one. RESOURCE_EXHAUSTED
 * if both do not fit in the pool.
 */
export function prepareVolumeFromImage(
  draft: Draft,
  { meta, spec }: Pick<Volume, 'meta' | 'spec'>,
  first: PoolLocation,
): Volume['spec'] {
  if (spec.image === undefined) return spec

  const { state } = draft
  const image = requireImage(state, spec.image, spec.sizeBytes)
  if (!state.nodes.get(first.node)?.status.capabilities.includes('image')) {
    refusePrecondition(
      `node ${first.node} cannot import images: qemu-img is not installed`,
      'apt-get install qemu-utils there, or choose other nodes with --node',
    )
  }

  requireUsable(state, image, meta.tenant ?? '', first.node)

  // For the moment of the copy there is a snapshot besides.
  const others = state.volumes.has(imageCacheVolumeIn(state, image, first)) ? 1 : 2
  requirePoolCapacity(state, first, spec.sizeBytes + others * image.status.sizeBytes)

  const message = `waiting for image ${spec.image}`
  startOperation(draft, 'VolumeClone', `volume/${meta.name}`, message, meta.uid)
  return { ...spec, sourceSnapshot: cloneSnapshotName(image.meta.uid, meta.uid) }
}

function requireUsable(
  state: StateView,
  { meta, status }: Image,
  tenant: string,
  node: string,
): void {
  const owner = meta.tenant ?? ''
  if (!isWithin(tenant, owner) && !isWithin(owner, tenant)) {
    refusePrecondition(
      `image "${meta.name}" belongs to tenant "${owner}", so tenant "${tenant}" cannot use it`,
      'use one of its own images, or a shared one',
    )
  }

  const isPlain = owner === '' && !status.compression && !['vhdx', 'vmdk'].includes(status.format)
  if (!isPlain && !state.nodes.get(node)?.status.capabilities.includes(IMAGE_SANDBOX_CAPABILITY)) {
    refusePrecondition(
      `the agent of node ${node} is too old to convert image "${meta.name}"`,
      'upgrade the agent',
    )
  }
}

/** Volume that has the image in a pool, or is to have it. */
export function imageCacheVolumeIn(
  state: StateView,
  { meta }: Image,
  { node, pool }: PoolLocation,
): string {
  const uid = requireFound(state.pools.get(poolId(node, pool)), 'pool', `${node}/${pool}`).meta.uid
  return `image-${meta.uid.slice(0, 8)}-${uid.slice(0, 8)}`
}

/** Removes a deleted cache volume from its image. A deleted image goes with its last one. */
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

/** Nodes that have to write the image to a volume, with those volumes. */
export function pendingImageWrites(
  state: StateView,
  { status }: Image,
  node: string,
): readonly Volume[] {
  return status.copies.flatMap(({ volume, written }) => {
    const record = state.volumes.get(volume)
    const isHere = record?.status.replicas.some((one) => one.node === node && isDiskful(one))
    return record && isHere && !written && !record.meta.deletionRequestedAt ? record : []
  })
}

/** Whether a volume is an image cache on a node or pool that is to be drained. */
export function isEvictableImageCache(state: StateView, { meta, status }: Volume): boolean {
  const [replica] = status.replicas
  if (!isImageCopy(meta.name) || !replica || meta.deletionRequestedAt !== undefined) return false

  const { node, pool } = replica
  const isKept =
    state.nodes.get(node)?.spec.schedulable === true &&
    state.pools.get(poolId(node, pool))?.spec.cordoned !== true
  if (isKept || state.nodeIndex.snapshotsOf(meta.name).size > 0) return false

  const isBeingMade = (name: string) => {
    const volume = state.volumes.get(name)
    return volume?.spec.image !== undefined && !volume.status.replicas.some(wasProvisioned)
  }

  return ![...state.nodeIndex.volumesOn(node)].some(isBeingMade)
}
