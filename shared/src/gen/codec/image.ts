// Made of keelson/v1/image.proto by `make gen`.
import type * as model from '../model/image.ts'
import type * as pb from '../keelson/v1/image.ts'
import * as to from '../../codec/record.ts'
import { objectMetaCodec } from './common.ts'

export const imagePhaseCodec = to.oneOf<pb.ImagePhase, model.ImagePhase>({ 1: 'Pending', 2: 'Ready', 3: 'Failed', 4: 'Deleting' })

export const imageSpecCodec = to.record<pb.ImageSpec, model.ImageSpec>({
  url: to.text,
  sha256: to.text,
  sha512: to.text,
  maxSizeBytes: to.optional(to.int64),
  volume: to.optional(to.text),
  private: to.optional(to.bool),
  catalog: to.optional(to.text),
})

export const imageCopyCodec = to.record<pb.ImageCopy, model.ImageCopy>({
  volume: to.text,
  written: to.bool,
  message: to.text,
})

export const imageStatusCodec = to.record<pb.ImageStatus, model.ImageStatus>({
  phase: imagePhaseCodec,
  message: to.text,
  sizeBytes: to.int64,
  format: to.text,
  node: to.text,
  copies: to.list(imageCopyCodec),
  compression: to.optional(to.text),
  fileBytes: to.optional(to.int64),
  quotaBytes: to.optional(to.int64),
  sha256: to.optional(to.text),
})

export const imageCodec = to.record<pb.Image, model.Image>({
  meta: to.required(objectMetaCodec),
  spec: to.required(imageSpecCodec),
  status: to.required(imageStatusCodec),
})
