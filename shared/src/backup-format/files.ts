/** What a coordinator asks the node that has opened a backup's file systems, and the answers. */
import * as v from 'valibot'

/** The most data of one answer; half of a gRPC message. */
export const FILE_CHUNK_BYTES: number = 2 * 2 ** 20

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0))

/** An empty `filesystem` is the guest's own tree, or else the only file system. */
const place = { filesystem: v.string(), path: v.string() }

/** Names and paths are escaped: `\xNN` stands for a byte that is not printable UTF-8. */
const browseRequest = v.variant('type', [
  /** The entries of a directory whose names follow `after`, or the one file. */
  v.object({ type: v.literal('List'), ...place, after: v.string() }),
  /** Begins a download, and answers with the file, or with the ID of a directory's archive. */
  v.object({ type: v.literal('Open'), ...place }),
  v.object({ type: v.literal('Read'), ...place, offsetBytes: count }),
  /** The archive's next data, of which there is none at its end. */
  v.object({ type: v.literal('ReadArchive'), archive: v.string() }),
  v.object({ type: v.literal('CloseArchive'), archive: v.string() }),
])

const entry = v.object({
  name: v.string(),
  type: v.picklist(['File', 'Directory', 'Link', 'Other']),
  sizeBytes: count,
  /** Epoch milliseconds. */
  modifiedAt: v.number(),
  mode: count,
  ownerUid: count,
  ownerGid: count,
  linkTarget: v.string(),
})

const filesystem = v.object({
  name: v.string(),
  disk: v.string(),
  type: v.string(),
  /** Where the guest's own tree has it; empty if it does not. */
  mountPoint: v.string(),
  isReadable: v.boolean(),
})

/** The fields that a request has no use for are absent. */
const browseAnswer = v.object({
  filesystems: v.optional(v.array(filesystem)),
  entries: v.optional(v.array(entry)),
  /** Set for a directory. */
  hasMore: v.optional(v.boolean()),
  archive: v.optional(v.string()),
  error: v.optional(
    v.object({ code: v.string(), message: v.string(), details: v.array(v.string()) }),
  ),
})

export type BrowseRequest = v.InferOutput<typeof browseRequest>
export type BrowseAnswer = v.InferOutput<typeof browseAnswer>
export type GuestFile = v.InferOutput<typeof entry>
export type GuestFilesystem = v.InferOutput<typeof filesystem>

/** Throws for an answer of another shape. */
export function parseBrowseAnswer(json: string): BrowseAnswer {
  return v.parse(browseAnswer, JSON.parse(json))
}

/** Throws for a request of another shape. */
export function parseBrowseRequest(json: string): BrowseRequest {
  return v.parse(browseRequest, JSON.parse(json))
}
