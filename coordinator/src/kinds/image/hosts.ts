/** What hosts are told of images, and say: one checks each, and those with copies write them. */
import {
  contentUidOf,
  formatSize,
  type Image,
  type ObservedItem,
  sameData,
} from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { Draft } from '../common/draft.ts'
import type { HostSide } from '../common/host-side.ts'
import { forgetCopy, unwrittenOn } from '../image-copy/index.ts'

const KIND = 'image'

/** What a host says of an image beside how it fares. */
interface Seen {
  readonly sizeBytes?: number
  readonly format?: string
  /** Uids of the volumes that have all of it. */
  readonly written?: readonly string[]
}

/** The side of the hosts. What one is not told of any more it removes by itself after a while. */
export const imageHosts: HostSide = {
  wanted: (state, node) =>
    [...state.table('image').values()].flatMap((image) => {
      const volumes = unwrittenOn(state, image, node).map((volume) => ({
        uid: contentUidOf(volume),
        name: volume.meta.name,
      }))
      const isNeeded = image.status.node === node || volumes.length > 0
      if (!isNeeded || image.status.phase === 'Deleting') return []
      return {
        kind: KIND,
        uid: image.meta.uid,
        intent: 'Present',
        spec: { ...image.spec, volumes },
      }
    }),
  record(draft, node, item) {
    if (item.kind !== KIND) return
    const image = imageOf(draft.state, item.uid)
    const before = image && draft.get('image', image.meta.name)
    if (before && before.status.phase !== 'Deleting') recordImage(draft, node, before, item)
  },
  forget(draft, node) {
    // Its volumes went before it.
    for (const { status } of draft.state.table('image').values())
      for (const { volume } of status.copies)
        if (!draft.state.volumes.has(volume)) forgetCopy(draft, volume)
    for (const id of draft.state.table('image').sortedIds()) {
      const image = draft.get('image', id)
      if (image?.status.node !== node) continue
      const message = `node ${node} was removed while verifying the image; create the image again`
      draft.put('image', id, { ...image, status: { ...image.status, node: '', message } })
    }
  },
}

function imageOf(state: StateView, uid: string): Image | undefined {
  return [...state.table('image').values()].find(({ meta }) => meta.uid === uid)
}

function recordImage(
  draft: Draft,
  node: string,
  image: Image,
  { message, phase, status: told }: ObservedItem,
): void {
  const { format = '', sizeBytes = 0, written = [] } = told as Seen
  const { name } = image.meta
  const here = new Map(
    unwrittenOn(draft.state, image, node).map((one) => [one.meta.name, contentUidOf(one)]),
  )
  const copies = image.status.copies.map((copy) => {
    const uid = here.get(copy.volume)
    if (uid === undefined) return copy
    const isWritten = written.includes(uid)
    return { ...copy, written: isWritten, message: isWritten ? '' : message }
  })
  const isChecker = image.status.node === node
  const isReady = isChecker && sizeBytes > 0
  const status: Image['status'] = {
    ...image.status,
    copies,
    ...(isChecker && { phase: phase === 'Failed' ? 'Failed' : 'Pending', message }),
    ...(isReady && { phase: 'Ready', message: '', node: '', sizeBytes, format }),
  }
  if (sameData(status, image.status)) return
  draft.put('image', name, { ...image, status })
  if (isReady || copies.some((copy, index) => copy.written !== image.status.copies[index]!.written))
    draft.touchNode(node)
  if (status.phase === image.status.phase) return
  if (isReady)
    draft.event('Normal', 'ImageReady', `image/${name}`, `${format}, ${formatSize(sizeBytes)}`)
  if (status.phase === 'Failed') draft.event('Warning', 'ImageFailed', `image/${name}`, message)
}
