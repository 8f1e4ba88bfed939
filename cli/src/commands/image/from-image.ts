/** Flags and helpers for creating volumes and VM disks from an image. */
import {
  type CreateImageRequest,
  type Image,
  ImageServiceService,
  type VirtualMachineSpec,
  VolumeSpec,
} from '@keelson/shared/api'
import { isCode } from '@keelson/shared/errors'
import { checkScopedName, qualifiedName } from '@keelson/shared/model'
import { requireResponseField } from '../../resource/index.ts'
import { repeated, type Session, text } from '../../verb/index.ts'
import { diskFlags, type NewDiskRequest } from '../workload-flags/index.ts'

const IMAGE = /,image=([^,]*)/
const SMALLEST_BYTES = 2n ** 20n

/** Flags for a VM's new volumes. */
export const imageDiskFlags = {
  image: text(
    'name',
    'image for the first disk; one from "image catalog list" is imported on first use',
    {
      complete: 'image',
    },
  ),
  disk: repeated(
    'size[,…]',
    'add a disk on a new volume: size, then optional name=, image=, replicas=, class=, pool=, ' +
      'bus=virtio|scsi|sata, keep; may be repeated',
    (value): NewDiskRequest => {
      const image = IMAGE.exec(value)?.[1]
      const [disk] = diskFlags.disk.parse(value.replace(IMAGE, ''), [])
      if (image === undefined) return disk!
      return { ...disk!, spec: { ...disk!.spec, image: checkScopedName('image', image) } }
    },
  ),
} as const

/** The disks to make, of which the first begins with the image; without one it is made for it. */
export function disksWithImage({
  disk,
  image,
}: {
  readonly disk: readonly NewDiskRequest[]
  readonly image: string | undefined
}): readonly NewDiskRequest[] {
  if (image === undefined) return disk

  const [first, ...others] = disk
  if (first) return [{ ...first, spec: { ...first.spec, image } }, ...others]

  // Without a size, the coordinator takes the default.
  return [{ name: '', keep: false, spec: VolumeSpec.fromPartial({ image }) }]
}

/** Size of the smallest volume that can begin with an image. */
export async function sizeOfImage(session: Session, name: string, tenant = ''): Promise<bigint> {
  const { status } = await getImage(session, name, tenant)
  // If the size is not known yet, the coordinator explains why.
  return status?.sizeBytes || SMALLEST_BYTES
}

/** The image that a name means in a spec of this owner. */
export async function getImage(session: Session, name: string, tenant: string): Promise<Image> {
  const client = await session.client()
  const get = (id: string) => client.call(ImageServiceService.getImage, { name: id })

  // As in the spec, the owner's image takes precedence.
  const own = qualifiedName(tenant, name)
  const response = await get(own).catch((error) => {
    if (own === name || !isCode(error, 'NOT_FOUND')) throw error
    return get(name)
  })

  return requireResponseField(response.image, `image "${name}"`)
}

/**
 * Creates an image that a command needs on its way, or returns the one of that name. An earlier or
 * concurrent run may have finished the import.
 */
export async function ensureImage(session: Session, request: CreateImageRequest): Promise<Image> {
  const client = await session.client()
  try {
    const { image } = await client.call(ImageServiceService.createImage, request)
    return requireResponseField(image, `image "${request.name}"`)
  } catch (error) {
    if (!isCode(error, 'ALREADY_EXISTS')) throw error

    const existing = await getImage(session, request.name, request.tenant)
    const { catalog, sha256 } = existing.spec!
    if (catalog !== request.spec!.catalog || sha256 !== request.spec!.sha256) throw error
    return existing
  }
}

/** Whether any of the VM's disks is created from an image. */
export function hasImage({ disks }: Pick<VirtualMachineSpec, 'disks'>): boolean {
  return disks.some(
    ({ source }) => source?.$case === 'newVolume' && source.value.spec?.image !== undefined,
  )
}
