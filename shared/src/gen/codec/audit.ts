// Made of keelson/v1/audit.proto by `make gen`.
import type * as model from '../model/audit.ts'
import type * as pb from '../keelson/v1/audit.ts'
import * as to from '../../codec/record.ts'

export const auditOutcomeCodec = to.oneOf<pb.AuditOutcome, model.AuditOutcome>({ 1: 'Succeeded', 2: 'Denied', 3: 'Failed' })

export const auditEntryCodec = to.record<pb.AuditEntry, model.AuditEntry>({
  sequence: to.int64,
  time: to.time,
  actor: to.text,
  role: to.text,
  tenant: to.text,
  tokenId: to.text,
  address: to.text,
  method: to.text,
  target: to.text,
  parameters: to.text,
  outcome: auditOutcomeCodec,
  code: to.text,
  count: to.optional(to.number),
})
