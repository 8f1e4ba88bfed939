/** Notification targets: webhooks and mail servers, with their secrets and message queues. */
import { notificationTargetCodec, notificationTargetSpecCodec } from '@keelson/shared/codec'
import type { NotificationTargetSpec } from '@keelson/shared/model'
import type { CreateFields, ReplaceSpecFields } from '../../common/command.ts'
import { defineKind, defineResource } from '../../kind.ts'
import { admitNotificationSpec } from './admit.ts'
import { notificationTargetCheck } from './convergence.ts'
import { decideQueueNotification, decideReportDelivery } from './queue.ts'
import type {
  ClusterChanges,
  DeliveryResult,
  NotificationCursor,
  NotificationSecrets,
} from './records.ts'
import {
  decideCreateTarget,
  decideDeleteTarget,
  decideSetSecrets,
  decideUpdateTarget,
} from './target.ts'

export { isEmailTarget } from './admit.ts'
export type * from './records.ts'
export { findNotificationTarget } from './target.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateNotificationTarget: CreateFields<NotificationTargetSpec>
    readonly UpdateNotificationTarget: ReplaceSpecFields<NotificationTargetSpec>
    readonly SetNotificationTargetSecrets: NotificationSecrets & { readonly name: string }
    readonly DeleteNotificationTarget: { readonly name: string }
    readonly QueueNotification: {
      readonly name: string
      readonly targetUid: string
      readonly cursor: NotificationCursor
      readonly changes: ClusterChanges | undefined
    }
    readonly ReportNotificationDelivery: {
      readonly name: string
      readonly targetUid: string
      readonly messageId: string
      readonly result: DeliveryResult
    }
  }
}

/** Notification targets in the API. */
export const notificationTargets = defineResource({
  message: 'NotificationTarget',
  kind: 'notificationTarget',
  codec: notificationTargetCodec,
  convergence: notificationTargetCheck,
  written: {
    codec: notificationTargetSpecCodec,
    admit: admitNotificationSpec,
    creates: 'CreateNotificationTarget',
    updates: 'UpdateNotificationTarget',
    deletes: 'DeleteNotificationTarget',
  },
})

export const notificationTarget = defineKind({
  resource: notificationTargets,
  decisions: {
    CreateNotificationTarget: decideCreateTarget,
    UpdateNotificationTarget: decideUpdateTarget,
    SetNotificationTargetSecrets: decideSetSecrets,
    DeleteNotificationTarget: decideDeleteTarget,
    QueueNotification: decideQueueNotification,
    ReportNotificationDelivery: decideReportDelivery,
  },
})
