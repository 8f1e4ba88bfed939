/**
 * Receives exports from nodes. A download is relayed to its client chunk by chunk, at the client's
 * pace. The file of an image is stored like an upload.
 */
import type {
  AgentServiceService,
  ExportVolumeResponse,
  VolumeServiceService,
} from '@keelson/shared/api'
import { int64 } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { fileOwnerOf, requireFound, uploadIdOf } from '../../kinds/index.ts'
import type { Feed } from '../../store/commit/index.ts'
import type { Chunk } from '../../store/uploads/index.ts'
import { requireAgentCaller } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm } from '../term.ts'
import type { ImageApiOptions } from './images.ts'

interface Download {
  readonly writer: WritableStreamDefaultWriter<ExportVolumeResponse>
  receivedBytes: number
}

/** By the UID of the export. */
const downloads = new Map<string, Download>()

/** The client's side. */
export function exportHandlers(
  current: CurrentTerm,
): Pick<Required<ServiceHandlers<typeof VolumeServiceService>>, 'exportVolume'> {
  return {
    async *exportVolume({ name }, context) {
      const { actor, submit, term } = authorizeMutation(current, context)
      const { feed, state } = term.pipeline
      const command = term.admission.plain('ExportVolume', actor, { name })
      const { uid } = command.stamp
      const { revision } = state
      await term.pipeline.submit(command)

      const { readable, writable } = new TransformStream<
        ExportVolumeResponse,
        ExportVolumeResponse
      >()

      const writer = writable.getWriter()
      downloads.set(uid, { writer, receivedBytes: 0 })

      const ended = new AbortController()
      const commits = feed.follow(revision, AbortSignal.any([context.signal, ended.signal]))
      void relayStatus(commits, uid)
        .catch((error) => writer.abort(error))
        .catch(() => undefined)

      let isComplete = false
      try {
        let sentBytes = 0n
        for await (const response of readable) {
          sentBytes += BigInt(response.data.length)
          isComplete = sentBytes > 0n && sentBytes === response.sizeBytes
          yield response
          if (isComplete) return
        }
      } finally {
        ended.abort()
        downloads.delete(uid)

        // If this fails, the node's next chunk finds no client, which also ends the export.
        await submit('EndExport', { uid, isComplete }).catch(() => undefined)
      }
    },
  }
}

/** Forwards progress until data flows. Raises when the export fails or the call ends. */
async function relayStatus(commits: ReturnType<Feed['follow']>, uid: string): Promise<never> {
  const download = downloads.get(uid)!
  for await (const { changes } of commits) {
    for (const change of changes) {
      if (change.kind !== 'volumeExport' || change.id !== uid || !change.value) continue

      const { message, phase } = change.value
      if (phase === 'Failed') throw new KeelsonError('ABORTED', message)

      if (download.receivedBytes === 0) {
        await download.writer.write({ message, data: Buffer.alloc(0), sizeBytes: 0n })
      }
    }
  }

  throw new KeelsonError('UNAVAILABLE', 'the export was interrupted; try again')
}

async function relayChunk(uid: string, { data, offsetBytes, sizeBytes }: Chunk): Promise<number> {
  const gone = (): never => {
    throw new KeelsonError('FAILED_PRECONDITION', 'the client has disconnected')
  }

  const download = downloads.get(uid) ?? gone()
  if (offsetBytes !== download.receivedBytes) return download.receivedBytes

  download.receivedBytes += data.length
  await download.writer
    .write({ data: Buffer.from(data), sizeBytes: BigInt(sizeBytes), message: '' })
    .catch(gone)

  return download.receivedBytes
}

/** The node's side. */
export function exportFileHandlers({
  current,
  uploads,
}: ImageApiOptions): Pick<Required<ServiceHandlers<typeof AgentServiceService>>, 'writeExport'> {
  return {
    async writeExport({ data, offsetBytes, sizeBytes, uid }, context) {
      const node = requireAgentCaller(context)
      const { admission, pipeline } = current()
      const { state } = pipeline
      const stored = state.table('volumeExport').get(uid)
      const isAssigned = stored?.node === node && stored.phase === 'Sending'
      const record = requireFound(isAssigned ? stored : undefined, 'export', uid.slice(0, 36))
      const chunk = {
        data,
        offsetBytes: int64.read(offsetBytes, 'offset_bytes'),
        sizeBytes: int64.read(sizeBytes, 'size_bytes'),
      }

      const image = record.image && state.table('image').get(record.image)
      if (!image) return { receivedBytes: BigInt(await relayChunk(uid, chunk)) }

      const files = uploads.of(fileOwnerOf(state, image.meta.tenant))
      const { receivedBytes, sha256 } = await files.writeById(uploadIdOf(image), chunk)
      if (sha256) {
        await pipeline.submit(admission.plain('CompleteImage', `node/${node}`, { uid, sha256 }))
      }

      return { receivedBytes: BigInt(receivedBytes) }
    },
  }
}
