/**
 * Uploads an OVA's disks as temporary images from which the VM's volumes are created, and deletes
 * them afterwards.
 */
import { createHash } from 'node:crypto'
import { CreateImageRequest, ImageServiceService } from '@keelson/shared/api'
import { errorChain, ifFound, isCode, KeelsonError } from '@keelson/shared/errors'
import { localName, qualifiedName } from '@keelson/shared/model'
import type { Session } from '../../../verb/index.ts'
import { ensureImage } from '../../image/from-image.ts'
import { uploadRange, verifiedSha256 } from '../../image/upload.ts'
import { waitForImage } from '../../image/wait.ts'
import type { OvaFile } from './ova.ts'

/** The VM that is being imported. */
export interface ImportTarget {
  readonly name: string
  /** Empty for the administrator. */
  readonly tenant: string
}

/** A temporary image, which need not exist yet. */
export interface StagedImage {
  readonly name: string
  readonly content: OvaFile
  readonly sha256: string
  readonly maxSizeBytes: number
}

/** Verifies a disk's checksum. The name is the same each time, so an import can be resumed. */
export async function planImage(
  session: Session,
  vm: ImportTarget,
  content: OvaFile,
  maxSizeBytes: number,
): Promise<StagedImage> {
  const sha256 = await verifiedSha256(session, content, content.checksums)
  const key = createHash('sha256').update(`${localName(vm.name)} ${sha256} ${maxSizeBytes}`)
  const name = qualifiedName(vm.tenant, `import-${key.digest('hex').slice(0, 12)}`)
  return { name, content, sha256, maxSizeBytes }
}

/** Uploads the disk and waits until a node has verified it. Returns its virtual size. */
export async function stageImage(
  session: Session,
  vm: ImportTarget,
  staged: StagedImage,
): Promise<number> {
  const { content, maxSizeBytes, name, sha256 } = staged
  await uploadRange(session, content, sha256, vm.tenant)

  const request = CreateImageRequest.fromPartial({
    name,
    tenant: vm.tenant,
    labels: { 'import-for': localName(vm.name) },
    spec: { sha256, maxSizeBytes: BigInt(maxSizeBytes), private: true },
  })

  const image = await ensureImage(session, request)
  try {
    const { status } = await waitForImage(session, image, 'ready')
    return Number(status?.sizeBytes)
  } catch (error) {
    if (!isCode(error, 'FAILED_PRECONDITION')) throw error

    const cause = errorChain(error).replace(/^image ".*?": /, '')
    throw new KeelsonError('FAILED_PRECONDITION', `cannot import ${content.name}: ${cause}`, {
      details: ['the VM was not created'],
    })
  }
}

/** Whether a temporary image is left. An import deletes them when it ends. */
export async function hasStagedImage(
  session: Session,
  images: readonly StagedImage[],
): Promise<boolean> {
  const client = await session.client()
  for (const { name } of images) {
    if (await ifFound(client.call(ImageServiceService.getImage, { name }))) return true
  }

  return false
}

/** Deletes the images that exist. A failure is only a warning, so that it hides no other error. */
export async function removeImages(
  session: Session,
  images: readonly StagedImage[],
): Promise<void> {
  const client = await session.client()
  for (const { name } of images) {
    await client.call(ImageServiceService.deleteImage, { name, dryRun: false }).catch((error) => {
      if (!isCode(error, 'NOT_FOUND')) {
        session.progress.warn(
          `repeat the command to resume the import, or run: keelson image delete ${name}`,
        )
      }
    })
  }
}
