// Made of keelson/v1/setting.proto by `make gen`.
import type * as model from '../model/setting.ts'
import type * as pb from '../keelson/v1/setting.ts'
import * as to from '../../codec/record.ts'

export const settingCodec = to.record<pb.Setting, model.Setting>({
  name: to.text,
  value: to.text,
  defaultValue: to.text,
  description: to.text,
  accepts: to.text,
  choices: to.texts,
})

export const allowedDestinationCodec = to.record<pb.AllowedDestination, model.AllowedDestination>({
  cidr: to.text,
  port: to.number,
})

export const tenantEgressCodec = to.record<pb.TenantEgress, model.TenantEgress>({
  blocked: to.texts,
  allowed: to.list(allowedDestinationCodec),
})
