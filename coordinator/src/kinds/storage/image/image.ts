/** Creates and deletes disk images. */

import { formatSize, type Image, isHidden, sameData, takesNewWork } from '@keelson/shared/model'
import { requireNoConflict } from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import { nearestQuota } from '../../cluster/tenant/quota.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import {
  findVolume,
  isOnline,
  newMeta,
  requireFound,
  requireUnusedName,
} from '../../common/lookup.ts'
import { refuseInvalid, refusePrecondition } from '../../common/refuse.ts'
import { refuseWithSnapshots } from '../replica/busy.ts'
import { markDeleting } from '../volume/volume.ts'
import { endExport, startExport } from '../volume-export/export.ts'
import { awaitsDownload } from './files.ts'
import { refuseSharingTenantData, withVisibility } from './visibility.ts'

/** Nodes refuse larger images. */
const MAX_IMAGE_BYTES = 16 * 2 ** 40

/**
 * Creates an image, and assigns a node to download and verify it. Repeating the request resumes an
 * unfinished import: if its node is offline, another one is assigned.
 */
export function decideCreateImage(state: StateView, request: CommandOf<'CreateImage'>): Decision {
  const { labels, name, stamp, tenant = '' } = request
  const draft = createDraft(state, stamp)
  const existing = state.table('image').get(name)
  const spec = withVisibility(request.spec, tenant, existing?.spec)
  const command = { ...request, spec }

  const previous = existing && isUnfinishedImport(existing, command) ? existing : undefined
  if (!previous) requireUnusedName('image', existing, stamp)

  if (spec.volume !== undefined) {
    createFromVolume(draft, command, spec.volume)
    return draft.decision({ name })
  }

  if (previous && isOnline(state, previous.status.node)) return draft.decision({ name })

  const node = chooseVerifyingNode(state)

  // The leader downloads a catalog image first, and then repeats this command with the checksum.
  if (spec.catalog !== undefined && command.downloadedSha256 === undefined) {
    queueDownload(draft, previous ?? { meta: newMeta(name, labels, stamp, { tenant }), spec })
    return draft.decision({ name })
  }

  startVerification(draft, command, node, previous)
  return draft.decision({ name })
}

/**
 * Whether the image is still to be made from the file that the request asks for. An image from a
 * volume never is, because it holds the volume's data of an earlier time.
 */
function isUnfinishedImport(
  { meta, spec, status }: Image,
  requested: CommandOf<'CreateImage'>,
): boolean {
  const isUnfinished = status.phase === 'Pending' || status.phase === 'Failed'
  const tenant = meta.tenant ?? ''
  const isSame =
    tenant === (requested.tenant ?? '') &&
    sameData(withVisibility(spec, tenant, spec), requested.spec)

  return isUnfinished && isSame && spec.volume === undefined
}

/**
 * Stores the image as Pending, and assigns `node` to download and verify it. Its size and format
 * stay empty until the node reports them. `previous` is the record of an earlier attempt, if any.
 */
function startVerification(
  draft: Draft,
  command: CommandOf<'CreateImage'>,
  node: string,
  previous: Image | undefined,
): void {
  const { fileBytes, labels, name, spec, stamp, tenant = '' } = command
  const quota = nearestQuota(draft.state, tenant, 'storageBytes')
  const status: Image['status'] = {
    phase: 'Pending',
    message: '',
    sizeBytes: 0,
    format: '',
    node,
    copies: [],
    ...(fileBytes !== undefined && { fileBytes }),
    ...(command.downloadedSha256 && { sha256: command.downloadedSha256 }),
    // On a retry, the image's own file already counts toward the quota, so add its size back.
    ...(quota && { quotaBytes: Math.max(0, quota.left + (previous?.status.fileBytes ?? 0)) }),
  }

  draft.put('image', name, {
    ...(previous ?? { meta: newMeta(name, labels, stamp, { tenant }), spec }),
    status,
  })
  draft.touchNode(node)
  draft.event(
    'Normal',
    'ImageCreated',
    `image/${name}`,
    `${node} is downloading it from ${spec.url || 'the coordinator'}`,
  )
}

/** Stores a catalog image as Pending, which makes the leading coordinator download its file. */
function queueDownload(draft: Draft, image: Pick<Image, 'meta' | 'spec'>): void {
  const { name } = image.meta
  if (awaitsDownload(draft.get('image', name))) return

  const message = 'waiting for the download'
  draft.put('image', name, {
    ...image,
    status: { phase: 'Pending', message, sizeBytes: 0, format: '', node: '', copies: [] },
  })
  draft.event('Normal', 'ImageCreated', `image/${name}`, `from the catalog: ${image.spec.catalog}`)
}

/** Records the progress of a download. A node then checks the file like an uploaded one. */
export function decideReportImageDownload(
  state: StateView,
  { name, report, stamp, uid }: CommandOf<'ReportImageDownload'>,
): Decision {
  const draft = createDraft(state, stamp)
  const image = draft.get('image', name)
  if (image?.meta.uid !== uid || !awaitsDownload(image)) return draft.decision({ name })

  const { meta, spec, status } = image
  if (report.phase === 'Downloaded') {
    // Repeating the create command with the file's checksum assigns a node to verify the image.
    return decideCreateImage(state, {
      type: 'CreateImage',
      name,
      spec,
      stamp,
      labels: meta.labels,
      tenant: meta.tenant ?? '',
      fileBytes: report.fileBytes,
      downloadedSha256: report.sha256,
    })
  }

  draft.put('image', name, { ...image, status: { ...status, ...report } })

  if (report.phase === 'Failed') {
    draft.event('Warning', 'ImageFailed', `image/${name}`, report.message)
  }

  return draft.decision({ name })
}

/** Creates a Pending image, and starts to export the volume named `source` into it. */
function createFromVolume(draft: Draft, command: CommandOf<'CreateImage'>, source: string): void {
  const { labels, name, spec, stamp, tenant = '' } = command
  const volume = findVolume(draft.state, source)
  if (tenant === '') refuseSharingTenantData(draft.state, name, spec)

  const { sizeBytes } = volume.spec
  const limitBytes = Math.min(spec.maxSizeBytes ?? MAX_IMAGE_BYTES, MAX_IMAGE_BYTES)
  if (sizeBytes > limitBytes) {
    refuseInvalid(
      `volume "${source}" has ${formatSize(sizeBytes)}, but the image is limited to ${formatSize(limitBytes)}`,
    )
  }

  const { message } = startExport(draft, volume, name)
  draft.put('image', name, {
    meta: newMeta(name, labels, stamp, { tenant }),
    spec,
    status: { phase: 'Pending', message, sizeBytes, format: '', node: '', copies: [] },
  })
  draft.event('Normal', 'ImageCreated', `image/${name}`, `copying volume/${source}`)
}

/** Chooses the node to verify an image: the eligible node with the fewest assigned images. */
function chooseVerifyingNode(state: StateView): string {
  const assignedNodes = [...state.table('image').values()].map(({ status }) => status.node)
  const eligible = state.nodes.sortedIds().filter((id) => {
    const { spec, status } = state.nodes.get(id)!
    return (
      isOnline(state, id) &&
      takesNewWork(state.nodes.get(id)) &&
      !spec.witness &&
      status.capabilities.includes('image')
    )
  })

  const load = (node: string) => assignedNodes.filter((assigned) => assigned === node).length
  const [node] = eligible.toSorted((a, b) => load(a) - load(b))
  if (node !== undefined) return node

  refusePrecondition(
    'cannot import the image: no online node has qemu-img',
    'on each node with pools for VMs: apt-get install qemu-utils',
  )
}

/** Deletes an image and its cache volumes. Volumes that were created from the image stay. */
export function decideDeleteImage(state: StateView, command: CommandOf<'DeleteImage'>): Decision {
  const { name, stamp } = command
  const image = requireFound(state.table('image').get(name), 'image', name)
  const draft = createDraft(state, stamp)
  if (image.status.phase === 'Deleting') return draft.decision({ name })

  requireNoConflict(state, `image/${name}`, 'delete', 'cannot be deleted')

  const cacheVolumes = image.status.copies.flatMap(({ volume }) => state.volumes.get(volume) ?? [])

  // Only a user's snapshots block the deletion. Hidden snapshots are the temporary ones of clones.
  for (const { meta } of cacheVolumes) {
    if (![...state.nodeIndex.snapshotsOf(meta.name)].every(isHidden)) {
      refuseWithSnapshots(state, meta.name)
    }
  }

  // Stop any verification of the image, and any export of a volume into it.
  const { node: verifyingNode } = image.status
  if (verifyingNode !== '') draft.touchNode(verifyingNode)

  endExport(draft, image.meta.uid)

  if (cacheVolumes.length === 0) {
    draft.remove('image', name)
  } else {
    const meta = { ...image.meta, deletionRequestedAt: stamp.now }
    draft.put('image', name, { ...image, meta, status: { ...image.status, phase: 'Deleting' } })
  }

  for (const cacheVolume of cacheVolumes) {
    if (!cacheVolume.meta.deletionRequestedAt) markDeleting(draft, cacheVolume)
  }

  draft.event('Normal', 'ImageDeleting', `image/${name}`, 'its cached copies are deleted too')
  return draft.decision({ name })
}
