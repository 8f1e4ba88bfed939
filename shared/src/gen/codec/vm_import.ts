// Made of keelson/v1/vm_import.proto by `make gen`.
import type * as model from '../model/vm_import.ts'
import type * as pb from '../keelson/v1/vm_import.ts'
import * as to from '../../codec/record.ts'

export const importProgressCodec = to.record<pb.ImportProgress, model.ImportProgress>({
  disk: to.text,
  copiedBytes: to.int64,
  checksum: to.text,
})

export const importExtentCodec = to.record<pb.ImportExtent, model.ImportExtent>({
  offsetBytes: to.int64,
  data: to.bytes,
})

export const importChunkCodec = to.record<pb.ImportChunk, model.ImportChunk>({
  offsetBytes: to.int64,
  lengthBytes: to.int64,
  extents: to.list(importExtentCodec),
})
