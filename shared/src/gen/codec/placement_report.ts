// Made of keelson/v1/placement_report.proto by `make gen`.
import type * as model from '../model/placement_report.ts'
import type * as pb from '../keelson/v1/placement_report.ts'
import * as to from '../../codec/record.ts'

export const scorePartCodec = to.record<pb.ScorePart, model.ScorePart>({
  name: to.text,
  value: to.number,
  weight: to.number,
})

export const nodeVerdictCodec = to.record<pb.NodeVerdict, model.NodeVerdict>({
  node: to.text,
  pool: to.text,
  chosen: to.bool,
  rejectedBy: to.text,
  reason: to.text,
  scores: to.list(scorePartCodec),
  totalScore: to.number,
  neededBytes: to.optional(to.int64),
  availableBytes: to.optional(to.int64),
})

export const funnelStepCodec = to.record<pb.FunnelStep, model.FunnelStep>({
  filter: to.text,
  remaining: to.number,
})

export const verdictGroupCodec = to.record<pb.VerdictGroup, model.VerdictGroup>({
  filter: to.text,
  count: to.number,
  example: to.text,
  nodes: to.texts,
})

export const placementReportCodec: to.Codec<pb.PlacementReport, model.PlacementReport> = to.record<pb.PlacementReport, model.PlacementReport>({
  subject: to.text,
  placeable: to.bool,
  summary: to.text,
  replicasRequested: to.number,
  nodes: to.list(nodeVerdictCodec),
  funnel: to.list(funnelStepCodec),
  closestMiss: to.text,
  suggestedFix: to.text,
  resourceVersion: to.int64,
  parts: to.unlessEmpty(to.list(to.later(() => placementReportCodec))),
  groups: to.unlessEmpty(to.list(verdictGroupCodec)),
})
