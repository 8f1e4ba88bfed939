// Made of keelson/v1/certificate.proto by `make gen`.
import type * as model from '../model/certificate.ts'
import type * as pb from '../keelson/v1/certificate.ts'
import * as to from '../../codec/record.ts'

export const caStageCodec = to.oneOf<pb.CaStage, model.CaStage>({ 1: 'Stable', 2: 'Trusting', 3: 'Reissuing' })

export const caCertificateCodec = to.record<pb.CaCertificate, model.CaCertificate>({
  fingerprint: to.text,
  expiresAt: to.time,
})

export const caPendingNodeCodec = to.record<pb.CaPendingNode, model.CaPendingNode>({
  name: to.text,
  reason: to.text,
  progressing: to.bool,
  online: to.bool,
})

export const caPendingClientCodec = to.record<pb.CaPendingClient, model.CaPendingClient>({
  tokenId: to.text,
  user: to.text,
  reason: to.text,
})

export const caStatusCodec = to.record<pb.CaStatus, model.CaStatus>({
  stage: caStageCodec,
  current: to.required(caCertificateCodec),
  next: to.optional(caCertificateCodec),
  pendingNodes: to.list(caPendingNodeCodec),
  pendingClients: to.list(caPendingClientCodec),
  needsBackup: to.bool,
  revokedNodes: to.texts,
})
