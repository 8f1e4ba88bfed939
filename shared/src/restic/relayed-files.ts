/**
 * Defines how a coordinator uses the files of a directory target through a node. The coordinator's
 * sandbox cannot write to a share, and a node must not read the cluster state, which has the CA's
 * key. So restic runs on the coordinator, and the node only handles its encrypted files.
 */
import * as v from 'valibot'
import { STATE_REPOSITORY } from '../backup-format/index.ts'
import { type BackupTargetAccess, backupFailure } from '../node-items/index.ts'
import { BackupError } from './errors.ts'

/** The most data of one request or answer; half of a gRPC message. */
export const RELAY_CHUNK_BYTES: number = 2 * 2 ** 20

/** The node runs as root, so nothing outside the state's repository can be named. */
const path = v.pipe(v.string(), v.regex(new RegExp(`^${STATE_REPOSITORY}(/[\\w-]+)*/?$`)))
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0))

/** An operation on a file or directory. Most are the functions of `target.ts`. */
export const fileRequest = v.variant('type', [
  v.object({
    type: v.picklist(['List', 'ListFiles', 'Hash', 'Delete', 'DeletePartialPacks']),
    path,
  }),
  v.object({ type: v.literal('Move'), path, to: path }),
  v.object({
    type: v.literal('Read'),
    path,
    offsetBytes: count,
    lengthBytes: v.pipe(count, v.maxValue(RELAY_CHUNK_BYTES)),
  }),
  /** Chunks come in order. The file appears with the last one. */
  v.object({ type: v.literal('Write'), path, offsetBytes: count, isLast: v.boolean() }),
])

/** The result of a request. A missing file has neither `sha256` nor `sizeBytes`. */
const fileAnswer = v.object({
  names: v.optional(v.array(v.string())),
  sizes: v.optional(v.array(v.tuple([v.string(), count]))),
  sha256: v.optional(v.string()),
  /** Of the whole file that was read. */
  sizeBytes: v.optional(count),
  error: v.optional(
    v.object({ failure: backupFailure, message: v.string(), details: v.array(v.string()) }),
  ),
})

/** What a coordinator asks for. */
export type FileRequest = v.InferOutput<typeof fileRequest>

/** What a node answers, with the data of a Read. */
export type FileAnswer = v.InferOutput<typeof fileAnswer> & { readonly data?: Uint8Array }

/** A request or answer as it is sent. */
export interface RelayMessage {
  readonly json: string
  readonly data: Uint8Array
}

/** Sends a request, with the data of a Write. Throws BackupError. */
export type FileCall = (request: FileRequest, data?: Uint8Array) => Promise<FileAnswer>

/** A target, with the way to it if this process cannot open its directory. */
export interface ReachedTarget extends BackupTargetAccess {
  readonly relay?: {
    readonly call: FileCall
    /** Serves the target to restic. It contains a password. */
    readonly restUrl: string
  }
}

/** Makes requests with `send`, which delivers one to a node and returns its answer. */
export function callThrough(send: (request: RelayMessage) => Promise<RelayMessage>): FileCall {
  return async (request, data = new Uint8Array()) => {
    const reply = await send({ json: JSON.stringify(request), data })
    const { error, ...answer } = v.parse(fileAnswer, JSON.parse(reply.json))
    if (error) throw new BackupError(error.failure, error.message, { details: error.details })

    return { ...answer, data: reply.data }
  }
}
