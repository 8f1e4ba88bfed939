/** ImageService, and the files that it keeps for hosts. */

import type { AgentServiceService, ImageServiceService } from '@keelson/shared/api'
import { int64 } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import type { Image } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { images, imagesOn } from '../../kinds/index.ts'
import type { Uploads } from '../../uploads/index.ts'
import { admin, agent } from '../access.ts'
import { resourceHandlers } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'

/** What images need. */
export interface ImageApiOptions {
  readonly current: CurrentTerm
  readonly uploads: Uploads
  readonly clock: Clock
}

type Handlers = Required<ServiceHandlers<typeof ImageServiceService>>

/** So long a file waits for the image that names it. */
const UNNAMED_MS = 24 * 3_600_000

/** ImageService. */
export function imageHandlers({ clock, current, uploads }: ImageApiOptions): Handlers {
  const usual = resourceHandlers(current, images) as unknown as Handlers
  const uploaded = (): readonly Image[] =>
    [...current().pipeline.state.table('image').values()].filter(
      ({ spec, status }) => spec.url === '' && status.phase !== 'Deleting',
    )
  const named = () => new Set(uploaded().map(({ spec }) => spec.sha256))
  return {
    ...usual,
    async createImage(request, context) {
      admin(context)
      const { sha256 = '', url } = request.spec ?? {}
      const isMissing = url === '' && sha256 !== '' && !(await uploads.has(sha256))
      if (isMissing && !request.dryRun)
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          'spec.url: is empty, and no file with that sha256 was uploaded',
        )
      return usual.createImage(request, context)
    },
    async uploadImageFile({ data, offsetBytes, sha256, sizeBytes }, context) {
      admin(context)
      const kept = named()
      if (offsetBytes === 0n) await uploads.sweep(clock.now() - UNNAMED_MS, kept.add(sha256))
      const receivedBytes = await uploads.write({
        sha256,
        data,
        sizeBytes: int64.read(sizeBytes, 'size_bytes'),
        offsetBytes: int64.read(offsetBytes, 'offset_bytes'),
      })
      return { receivedBytes: int64.write(receivedBytes) }
    },
    async deleteImage(request, context) {
      admin(context)
      const own = uploaded().find(({ meta }) => meta.name === request.name)?.spec.sha256
      const response = await usual.deleteImage(request, context)
      if (own !== undefined && !named().has(own)) await uploads.remove(own)
      return response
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
      const node = agent(context)
      const isNamed = imagesOn(current().pipeline.state, node).some(
        ({ spec }) => spec.sha256 === sha256,
      )
      if (!isNamed)
        throw new KeelsonError(
          'PERMISSION_DENIED',
          `the requested image is not assigned to node ${node}`,
        )
      const piece = await uploads.read(sha256, int64.read(offsetBytes, 'offset_bytes'))
      if (piece) return { sizeBytes: int64.write(piece.sizeBytes), data: Buffer.from(piece.data) }
      throw new KeelsonError(
        'NOT_FOUND',
        'the image file is not on the current leader; upload it again with "keelson image create"',
      )
    },
  }
}
