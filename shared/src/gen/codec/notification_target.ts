// Made of keelson/v1/notification_target.proto by `make gen`.
import type * as model from '../model/notification_target.ts'
import type * as pb from '../keelson/v1/notification_target.ts'
import * as to from '../../codec/record.ts'
import { objectMetaCodec } from './common.ts'

export const notificationTargetSpecCodec = to.record<pb.NotificationTargetSpec, model.NotificationTargetSpec>({
  url: to.text,
  sender: to.text,
  recipients: to.texts,
  username: to.text,
  plaintext: to.bool,
  urgentOnly: to.bool,
  groupSeconds: to.number,
  heartbeatSeconds: to.number,
})

export const notificationTargetStatusCodec = to.record<pb.NotificationTargetStatus, model.NotificationTargetStatus>({
  deliveredAt: to.optional(to.time),
  error: to.text,
  queued: to.number,
  dropped: to.number,
  signed: to.bool,
})

export const notificationTargetCodec = to.record<pb.NotificationTarget, model.NotificationTarget>({
  meta: to.required(objectMetaCodec),
  spec: to.required(notificationTargetSpecCodec),
  status: to.required(notificationTargetStatusCodec),
})
