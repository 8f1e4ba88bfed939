// Made of keelson/layer/v1/layer.proto by `make gen`.
import type * as model from '../model/layer.ts'
import type * as pb from '../keelson/layer/v1/layer.ts'
import * as to from '../../codec/record.ts'

export const layerRefusalCodec = to.record<pb.LayerRefusal, model.LayerRefusal>({
  code: to.number,
  message: to.text,
  lines: to.texts,
})

export const appRestoreResultCodec = to.record<pb.AppRestoreResult, model.AppRestoreResult>({
  operation: to.text,
  isWaiting: to.bool,
  message: to.text,
  claim: to.text,
  claimUid: to.text,
})

export const appRestoreCodec = to.record<pb.AppRestore, model.AppRestore>({
  operation: to.text,
  app: to.text,
  labels: to.textMap,
  definition: to.text,
  volumeUid: to.text,
  isForTenant: to.bool,
})

export const controllerFailureCodec = to.record<pb.ControllerFailure, model.ControllerFailure>({
  controller: to.text,
  message: to.text,
  failingSeconds: to.number,
})
