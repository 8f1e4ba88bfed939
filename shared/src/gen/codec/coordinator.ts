// Made of keelson/coordinator/v1/coordinator.proto by `make gen`.
import type * as model from '../model/coordinator.ts'
import type * as pb from '../keelson/coordinator/v1/coordinator.ts'
import * as to from '../../codec/record.ts'

export const readingFileCodec = to.record<pb.ReadingFile, model.ReadingFile>({
  name: to.text,
  sizeBytes: to.int64,
})

export const sessionBeginCodec = to.record<pb.SessionBegin, model.SessionBegin>({
  peer: to.text,
  certificate: to.bytes,
})

export const sessionEndCodec = to.record<pb.SessionEnd, model.SessionEnd>({
  code: to.number,
  details: to.text,
  trailers: to.textMap,
})

export const sessionNoteCodec = to.record<pb.SessionNote, model.SessionNote>({
  session: to.int64,
  note: to.choice({ begin: sessionBeginCodec, letIn: to.bool, part: to.bytes, message: to.bytes, room: to.number, end: sessionEndCodec, gone: to.bool, pulseMs: to.number }),
})
