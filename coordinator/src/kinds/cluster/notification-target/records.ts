/** The stored records of notification targets. All three have the target's name as their ID. */
import type { Event, Finding, NotificationTarget } from '@keelson/shared/model'

declare module '../../../state/records.ts' {
  interface RecordTypes {
    readonly notificationTarget: NotificationTarget
    readonly notificationSecret: NotificationSecrets
    readonly notificationQueue: NotificationQueue
  }
}

/** An absent or empty secret is not set. */
export interface NotificationSecrets {
  readonly signingKey?: string | undefined
  readonly password?: string | undefined
  readonly secretPath?: string | undefined
  readonly routingKey?: string | undefined
  readonly accessToken?: string | undefined
}

/** The changes since the previous message. */
export interface ClusterChanges {
  /** Problems that are new, or affect further resources. */
  readonly opened: readonly Finding[]
  /** Problems as they were last reported, which have since ended in whole or in part. */
  readonly resolved: readonly Finding[]
  /** All other open problems, so that each message gives the whole status. */
  readonly ongoing: readonly Finding[]
  readonly events: readonly Event[]
  readonly omittedEvents: number
}

/** A message to a target. Its ID is the same in every delivery attempt. */
export interface Notification {
  readonly id: string
  readonly type: 'cluster.changed' | 'cluster.heartbeat' | 'cluster.test'
  readonly time: number
  readonly changes?: ClusterChanges
  /** Number of messages directly before this one that were dropped from a full queue. */
  readonly droppedMessages?: number
}

/** The problems and the last event that a target's messages cover. */
export interface NotificationCursor {
  readonly findings: readonly Finding[]
  readonly eventSequence: number
}

/** A target's undelivered messages, oldest first. */
export interface NotificationQueue {
  readonly cursor: NotificationCursor
  readonly messages: readonly Notification[]
}

/** If a mail server refuses only some recipients, both `isDelivered` and `error` are set. */
export interface DeliveryResult {
  readonly isDelivered: boolean
  readonly error: string
  /** The delay that the receiver requests before the next attempt. */
  readonly retryAfterMs?: number | undefined
}
