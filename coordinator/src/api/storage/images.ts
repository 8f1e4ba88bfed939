/** ImageService, and the transfer of image files to nodes and other coordinators. */

import type {
  AgentServiceService,
  CoordinatorServiceService,
  ImageServiceService,
} from '@keelson/shared/api'
import { imageSpecCodec, int64, required } from '@keelson/shared/codec'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { checkScopedName } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import {
  admitImageSpec,
  admitNamed,
  admitOwner,
  checksumsInUse,
  fileOwnerOf,
  imageFileOf,
  images,
  imagesOn,
  refuseField,
  requireFound,
  uploadIdOf,
} from '../../kinds/index.ts'
import {
  type Piece,
  UNUSED_FILE_MS,
  type UploadProgress,
  type UploadStore,
} from '../../store/uploads/index.ts'
import {
  requireAgentCaller,
  requireCoordinatorCaller,
  requireWriteAccess,
} from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentCommitted, resourceHandlers } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'
import { requireUploadQuota } from './upload-quota.ts'

export interface ImageApiOptions {
  readonly current: CurrentTerm
  readonly uploads: UploadStore
  readonly clock: Clock
}

type Handlers = Required<ServiceHandlers<typeof ImageServiceService>>

/** ImageService. */
export function imageHandlers({ clock, current, uploads }: ImageApiOptions): Handlers {
  const usual = resourceHandlers(current, images) as unknown as Handlers

  async function writeVerified(owner: string, piece: Piece): Promise<UploadProgress> {
    try {
      const receivedBytes = await uploads.of(owner).write(piece)
      return { receivedBytes, sha256: receivedBytes < piece.sizeBytes ? '' : piece.sha256 }
    } catch (error) {
      if (owner === '' || !isCode(error, 'DATA_LOSS')) throw error

      // Tenants are not shown the text of DATA_LOSS errors.
      const { details, message } = KeelsonError.from(error)
      throw new KeelsonError('INVALID_ARGUMENT', message, { details })
    }
  }

  return {
    ...usual,
    async createImage(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const spec = admitImageSpec(required(imageSpecCodec).read(request.spec, 'spec'))
      checkScopedName('image', request.name)

      const named = { ...admitNamed(request), ...admitOwner(request) }
      const owner = fileOwnerOf(term.pipeline.state, named.tenant)
      const isUpload = spec.url === '' && spec.volume === undefined && spec.catalog === undefined
      const fileBytes = isUpload ? await uploads.of(owner).sizeOf(spec.sha256) : undefined
      if (isUpload && fileBytes === undefined && !request.dryRun) {
        refuseField('spec.url', 'is empty, and no file with that sha256 was uploaded')
      }

      const committed = await submit('CreateImage', { ...named, spec, fileBytes })
      return {
        image: presentCommitted(current(context), images, committed.outcome.name, committed),
      }
    },
    async uploadImageFile(request, context) {
      requireWriteAccess(context)
      const { state } = current().pipeline
      const { data, sha256, tenant, uploadId } = request
      if (sha256 && uploadId) refuseField('upload_id', 'cannot be combined with sha256')

      const id = sha256 || uploadId
      const owner = fileOwnerOf(state, tenant)
      if (uploadId && checksumsInUse(state, owner).has(uploadId)) {
        refuseField('upload_id', 'is in use by an image; choose a random one')
      }

      const sizeBytes = int64.read(request.sizeBytes, 'size_bytes')
      const offsetBytes = int64.read(request.offsetBytes, 'offset_bytes')
      if (offsetBytes === 0) {
        for (const one of await uploads.owners()) {
          await uploads
            .of(one)
            .sweep(clock.now() - UNUSED_FILE_MS, checksumsInUse(state, one).add(id))
        }
      }

      if (tenant) await requireUploadQuota(state, uploads, { id, sizeBytes, tenant }, clock.now())

      const chunk = { data, offsetBytes, sizeBytes }
      const progress = uploadId
        ? await uploads.of(owner).writeById(uploadId, chunk)
        : await writeVerified(owner, { ...chunk, sha256 })

      return { receivedBytes: int64.write(progress.receivedBytes), sha256: progress.sha256 }
    },
    async deleteImage(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const { state } = term.pipeline
      const image = state.table('image').get(request.name)
      const file = image && imageFileOf(state, image)
      const files = uploads.of(fileOwnerOf(state, image?.meta.tenant))
      const committed = await submit('DeleteImage', request)
      if (image?.spec.volume && !request.dryRun) await files.remove(uploadIdOf(image))

      if (file && !checksumsInUse(state, file.owner).has(file.sha256)) {
        await files.remove(file.sha256)
      }

      return { image: presentCommitted(current(context), images, request.name, committed) }
    },
  }
}

/** What AgentService has of images. */
export function imageFileHandlers({
  current,
  uploads,
}: ImageApiOptions): Pick<Required<ServiceHandlers<typeof AgentServiceService>>, 'readImageFile'> {
  return {
    async readImageFile({ offsetBytes, sha256 }, context) {
      const node = requireAgentCaller(context)
      const { state } = current().pipeline
      const files = imagesOn(state, node)
        .flatMap((image) => imageFileOf(state, image) ?? [])
        .filter((file) => file.sha256 === sha256)
      if (files.length === 0) {
        throw new KeelsonError(
          'PERMISSION_DENIED',
          `the requested image is not assigned to node ${node}`,
        )
      }

      for (const { owner } of files) {
        const piece = await uploads.of(owner).read(sha256, int64.read(offsetBytes, 'offset_bytes'))
        if (piece) return { sizeBytes: int64.write(piece.sizeBytes), data: Buffer.from(piece.data) }
      }

      throw new KeelsonError(
        'NOT_FOUND',
        'the image file is not on the current leader; start the former leader, or upload it again with "keelson image create"',
      )
    },
  }
}

/** What CoordinatorService has of images. */
export function uploadCopyHandlers({
  uploads,
}: ImageApiOptions): Pick<
  Required<ServiceHandlers<typeof CoordinatorServiceService>>,
  'readUploadedFile'
> {
  return {
    async readUploadedFile({ offsetBytes, owner, sha256 }, context) {
      requireCoordinatorCaller(context)
      const read = await uploads.of(owner).read(sha256, int64.read(offsetBytes, 'offset_bytes'))
      const { data, sizeBytes } = requireFound(read, 'image file', sha256)
      return { sizeBytes: int64.write(sizeBytes), data: Buffer.from(data) }
    },
  }
}
