// Made of keelson/fencer/v1/fencer.proto by `make gen`.
import type * as model from '../model/fencer.ts'
import type * as pb from '../keelson/fencer/v1/fencer.ts'
import * as to from '../../codec/record.ts'
import { nodePowerStateCodec } from './node.ts'

export const fencerBmcCodec = to.record<pb.FencerBmc, model.FencerBmc>({
  node: to.text,
  address: to.text,
  automatic: to.bool,
  delaySeconds: to.number,
})

export const fencerHelloCodec = to.record<pb.FencerHello, model.FencerHello>({
  name: to.text,
  bmcs: to.list(fencerBmcCodec),
})

export const bmcCommandCodec = to.record<pb.BmcCommand, model.BmcCommand>({
  id: to.int64,
  node: to.text,
  switchTo: to.optional(nodePowerStateCodec),
  uuid: to.text,
  serial: to.text,
  timeoutMs: to.number,
})

export const bmcResultCodec = to.record<pb.BmcResult, model.BmcResult>({
  id: to.int64,
  state: nodePowerStateCodec,
  error: to.text,
})
