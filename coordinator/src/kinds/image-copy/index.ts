/**
 * The image cache: each pool that needs an image gets one volume with it, from which others are
 * cloned. A clone costs no time or space if the pool can share blocks. Cache volumes may move, be
 * lost or be deleted, and are recreated on demand.
 */
import {
  formatSize,
  hiddenName,
  type Image,
  isDiskful,
  isImageCopy,
  isWithin,
  localName,
  type Volume,
  wasMade,
} from '@keelson/shared/model'
import { startOperation } from '../../operations/index.ts'
import { type Draft, poolId, type StateView } from '../../state/index.ts'
import { found } from '../common/lookup.ts'
import { forbid, invalid } from '../common/refuse.ts'
import { type Place, requireRoom } from '../replica/numbers.ts'

export { isImageCopy }

/** The capability of agents that convert images unprivileged, and know all formats. */
export const SANDBOX = 'image-sandbox'

/** INVALID_ARGUMENT for a name that users cannot give: nodes write images to such volumes. */
export function refuseCopyName(name: string): void {
  if (isImageCopy(localName(name))) invalid(`volume name "${name}" is reserved for cached images`)
}

/** The image of that name, if a volume of that size can begin with it. */
export function requireImage(state: StateView, name: string, sizeBytes: number): Image {
  const image = found(state.table('image').get(name), 'image', name)
  const { message, phase } = image.status
  if (phase !== 'Ready') {
    const why = message === '' ? '' : `: ${message}`
    forbid(`image "${name}" is ${phase}${why}`, 'to follow it: keelson image watch')
  }
  const leastBytes = image.status.sizeBytes
  if (sizeBytes < leastBytes) {
    const sizes = `has ${formatSize(leastBytes)}, a volume of ${formatSize(sizeBytes)}`
    invalid(`image "${name}" ${sizes} is too small`)
  }
  return image
}

/**
 * Returns the spec of a new volume and starts caching its image, if it has one. RESOURCE_EXHAUSTED
 * if both do not fit in the pool.
 */
export function beginWithImage(
  draft: Draft,
  { meta, spec }: Pick<Volume, 'meta' | 'spec'>,
  first: Place,
): Volume['spec'] {
  if (spec.image === undefined) return spec
  const { state } = draft
  const image = requireImage(state, spec.image, spec.sizeBytes)
  if (!state.nodes.get(first.node)?.status.capabilities.includes('image'))
    forbid(
      `node ${first.node} cannot import images: qemu-img is not installed`,
      'apt-get install qemu-utils there, or choose other nodes with --node',
    )
  requireUsable(state, image, meta.tenant ?? '', first.node)
  // For the moment of the copy there is a snapshot besides.
  const others = state.volumes.has(copyIn(state, image, first)) ? 1 : 2
  requireRoom(state, first, spec.sizeBytes + others * image.status.sizeBytes)
  const message = `waiting for image ${spec.image}`
  startOperation(draft, 'VolumeClone', `volume/${meta.name}`, message, meta.uid)
  return { ...spec, sourceSnapshot: hiddenName(image.meta.uid, meta.uid) }
}

function requireUsable(
  state: StateView,
  { meta, status }: Image,
  tenant: string,
  node: string,
): void {
  const owner = meta.tenant ?? ''
  if (!isWithin(tenant, owner) && !isWithin(owner, tenant))
    forbid(
      `image "${meta.name}" belongs to tenant "${owner}", so tenant "${tenant}" cannot use it`,
      'use one of its own images, or a shared one',
    )
  const isPlain = owner === '' && !status.compression && !['vhdx', 'vmdk'].includes(status.format)
  if (!isPlain && !state.nodes.get(node)?.status.capabilities.includes(SANDBOX))
    forbid(
      `the agent of node ${node} is too old to convert image "${meta.name}"`,
      'upgrade the agent',
    )
}

/** Volume that has the image in a pool, or is to have it. */
export function copyIn(state: StateView, { meta }: Image, { node, pool }: Place): string {
  const uid = found(state.pools.get(poolId(node, pool)), 'pool', `${node}/${pool}`).meta.uid
  return `image-${meta.uid.slice(0, 8)}-${uid.slice(0, 8)}`
}

/** Removes a deleted cache volume from its image. A deleted image goes with its last one. */
export function forgetCopy(draft: Draft, name: string): void {
  if (!isImageCopy(name)) return
  for (const id of draft.state.table('image').sortedIds()) {
    const image = draft.get('image', id)
    if (!image?.status.copies.some(({ volume }) => volume === name)) continue
    const copies = image.status.copies.filter(({ volume }) => volume !== name)
    if (copies.length > 0 || image.status.phase !== 'Deleting')
      draft.put('image', id, { ...image, status: { ...image.status, copies } })
    else {
      draft.remove('image', id)
      draft.event('Normal', 'ImageDeleted', `image/${id}`, 'removed from all nodes')
    }
  }
}

/** Nodes that have to write the image to a volume, with those volumes. */
export function unwrittenOn(state: StateView, { status }: Image, node: string): readonly Volume[] {
  return status.copies.flatMap(({ volume, written }) => {
    const record = state.volumes.get(volume)
    const isHere = record?.status.replicas.some((one) => one.node === node && isDiskful(one))
    return record && isHere && !written && !record.meta.deletionRequestedAt ? record : []
  })
}

/** Whether a volume is an image cache on a node or pool that is to be drained. */
export function isCopyInTheWay(state: StateView, { meta, status }: Volume): boolean {
  const [replica] = status.replicas
  if (!isImageCopy(meta.name) || !replica || meta.deletionRequestedAt !== undefined) return false
  const { node, pool } = replica
  const isKept =
    state.nodes.get(node)?.spec.schedulable === true &&
    state.pools.get(poolId(node, pool))?.spec.cordoned !== true
  if (isKept || state.hosts.snapshotsOf(meta.name).size > 0) return false
  const isBeingMade = (name: string) => {
    const volume = state.volumes.get(name)
    return volume?.spec.image !== undefined && !volume.status.replicas.some(wasMade)
  }
  return ![...state.hosts.volumesOn(node)].some(isBeingMade)
}
