/**
 * Tells one node to verify a disk image, and nodes with cache volumes to write the image to them.
 */

import { contentUidOf, formatSize, type Image, sameData } from '@keelson/shared/model'
import type { ItemSpec } from '@keelson/shared/node-items'
import { type Draft, imageBytes, type StateView } from '../../../state/index.ts'
import { nearestQuota } from '../../cluster/tenant/quota.ts'
import type { DirectOnNodes, Report } from '../../common/on-nodes.ts'
import { pendingImageWrites, removeImageCacheEntry } from '../image-copy/index.ts'

/** The images that a node has to verify or write. */
export function imagesOn(state: StateView, node: string): readonly Image[] {
  return [...state.table('image').values()].filter(
    (image) =>
      image.status.phase !== 'Deleting' &&
      (image.status.node === node || pendingImageWrites(state, image, node).length > 0),
  )
}

/** An image is never sent as Absent: nodes expire their cached files themselves. */
export const onNodes: DirectOnNodes<'image'> = {
  item: 'image',
  assignedTo: (state, node) =>
    imagesOn(state, node).map(({ meta: { name, uid } }) => ({
      kind: 'image',
      name,
      node,
      uid,
      isLeaving: false,
    })),
  desired(state, name, node) {
    const image = state.table('image').get(name)
    if (!image) return undefined

    const { maxSizeBytes, sha512, url } = image.spec
    const volumes = pendingImageWrites(state, image, node).map((volume) => ({
      uid: contentUidOf(volume),
      name: volume.meta.name,
    }))

    const { quotaBytes, sha256 = image.spec.sha256 } = image.status
    const spec: ItemSpec<'image'> = { url, sha256, sha512, volumes, maxSizeBytes, quotaBytes }
    return { uid: image.meta.uid, spec }
  },
  observed(draft, { name, node }, report) {
    const image = draft.get('image', name)
    if (image) recordImage(draft, node, image, report)
  },
  forgetNode(draft, node) {
    // The node's volumes were removed before the node, so drop their cache entries.
    for (const { status } of draft.state.table('image').values()) {
      for (const { volume } of status.copies) {
        if (!draft.state.volumes.has(volume)) removeImageCacheEntry(draft, volume)
      }
    }

    for (const id of draft.state.table('image').sortedIds()) {
      const image = draft.get('image', id)
      if (image?.status.node !== node) continue

      const message = `node ${node} was removed while verifying the image; create the image again`
      draft.put('image', id, { ...image, status: { ...image.status, node: '', message } })
    }
  },
}

/**
 * Records a node's report on an image. A node can have two jobs: writing the image to its cache
 * volumes, and verifying a new image, which determines its size and makes it Ready.
 */
function recordImage(
  draft: Draft,
  node: string,
  image: Image,
  { message, phase, status: reported }: Report<'image'>,
): void {
  const { compression, format = '', sizeBytes = 0, written = [] } = reported
  const { name } = image.meta

  const copies = cacheEntriesAfterReport(draft.state, image, node, {
    writtenUids: written,
    message,
  })

  // The verification has succeeded once the assigned node reports the image's virtual size.
  const isVerifyingNode = image.status.node === node
  const isReady = isVerifyingNode && sizeBytes > 0
  const quotaError = isReady ? quotaExcess(draft, image, sizeBytes) : undefined
  if (quotaError) return failImage(draft, image, quotaError)

  // Only the verifying node sets the phase. On success, Ready overrides Pending, and the node is
  // unassigned.
  const status: Image['status'] = {
    ...image.status,
    copies,
    ...(isVerifyingNode && { phase: phase === 'Failed' ? 'Failed' : 'Pending', message }),
    ...(isReady && { phase: 'Ready', message: '', node: '', sizeBytes, format }),
    ...(isReady && compression && { compression }),
  }
  if (sameData(status, image.status)) return

  draft.put('image', name, { ...image, status })

  // Take finished jobs out of the node's desired state.
  const hasNewlyWrittenCopy = copies.some(
    (copy, index) => copy.written !== image.status.copies[index]!.written,
  )
  if (isReady || hasNewlyWrittenCopy) draft.touchNode(node)

  if (status.phase === image.status.phase) return

  if (isReady) {
    draft.event('Normal', 'ImageReady', `image/${name}`, `${format}, ${formatSize(sizeBytes)}`)
  }

  if (status.phase === 'Failed') draft.event('Warning', 'ImageFailed', `image/${name}`, message)
}

/**
 * The image's cache entries, updated for the cache volumes to which `node` had yet to write the
 * image. Those that the node reports in `writtenUids` are marked as written, and the rest get the
 * node's status message.
 */
function cacheEntriesAfterReport(
  state: StateView,
  image: Image,
  node: string,
  { message, writtenUids }: { readonly message: string; readonly writtenUids: readonly string[] },
): Image['status']['copies'] {
  const pendingVolumes = pendingImageWrites(state, image, node)
  const pendingUidByName = new Map(
    pendingVolumes.map((volume) => [volume.meta.name, contentUidOf(volume)]),
  )

  return image.status.copies.map((copy) => {
    const uid = pendingUidByName.get(copy.volume)
    if (uid === undefined) return copy

    const isWritten = writtenUids.includes(uid)
    return { ...copy, written: isWritten, message: isWritten ? '' : message }
  })
}

/** Ends the import of an image. Repeating the create request starts it again. */
function failImage(draft: Draft, image: Image, message: string): void {
  const { meta, status } = image
  draft.put('image', meta.name, {
    ...image,
    status: { ...status, phase: 'Failed', message, node: '' },
  })

  if (status.node !== '') draft.touchNode(status.node)

  draft.event('Warning', 'ImageFailed', `image/${meta.name}`, message)
}

/**
 * Why the image exceeds its tenant's storage quota; undefined if it fits. The virtual size is known
 * only after verification, and other objects may have used up the quota meanwhile.
 */
function quotaExcess(draft: Draft, { meta, status }: Image, sizeBytes: number): string | undefined {
  const { state } = draft
  const quotaOf = (tenant = '') => nearestQuota(state, tenant, 'storageBytes')
  const quota = quotaOf(meta.tenant)
  if (!quota) return undefined

  // The virtual size replaces the file size, which already counts toward the quota.
  let leftBytes = quota.left + (status.fileBytes ?? 0)

  // One report can complete several images. Subtract the growth of those that this transaction has
  // already updated, because `quota.left` does not include it yet.
  for (const [id, stored] of state.table('image').entries()) {
    const drafted = draft.get('image', id) ?? stored
    if (drafted !== stored && quotaOf(stored.meta.tenant)?.tenant === quota.tenant) {
      leftBytes -= imageBytes(drafted) - imageBytes(stored)
    }
  }

  if (sizeBytes <= leftBytes) return undefined
  return `its disk has ${formatSize(sizeBytes)}, but only ${formatSize(Math.max(0, leftBytes))} are left in the storage quota`
}
