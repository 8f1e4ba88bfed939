// Made of keelson/v1/notification_target.proto by `make gen`.
import type * as model from '../model/notification_target.ts'
import type * as pb from '../keelson/v1/notification_target.ts'
import * as to from '../../codec/record.ts'
import { objectMetaCodec } from './common.ts'

export const notificationFormatCodec = to.defaulting(to.oneOf<pb.NotificationFormat, model.NotificationFormat>({ 1: 'Generic', 2: 'Slack', 3: 'Discord', 4: 'Teams', 5: 'Ntfy', 6: 'Pagerduty' }), 0, 'Generic')

export const notificationTargetSpecCodec = to.record<pb.NotificationTargetSpec, model.NotificationTargetSpec>({
  url: to.text,
  sender: to.text,
  recipients: to.texts,
  username: to.text,
  plaintext: to.bool,
  urgentOnly: to.bool,
  groupSeconds: to.number,
  heartbeatSeconds: to.number,
  format: to.optional(notificationFormatCodec),
})

export const notificationTargetStatusCodec = to.record<pb.NotificationTargetStatus, model.NotificationTargetStatus>({
  deliveredAt: to.optional(to.time),
  error: to.text,
  queued: to.number,
  dropped: to.number,
  signed: to.bool,
  retryAt: to.optional(to.time),
})

export const notificationTargetCodec = to.record<pb.NotificationTarget, model.NotificationTarget>({
  meta: to.required(objectMetaCodec),
  spec: to.required(notificationTargetSpecCodec),
  status: to.required(notificationTargetStatusCodec),
})
