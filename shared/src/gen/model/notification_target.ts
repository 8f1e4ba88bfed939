// Made of keelson/v1/notification_target.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** The request that a webhook expects. */
export type NotificationFormat = 'Generic' | 'Slack' | 'Discord' | 'Teams' | 'Ntfy' | 'Pagerduty'

/** Desired state of a notification target. It contains no secrets. */
export interface NotificationTargetSpec {
  /**
   * A webhook's http or https URL, or a mail server as "smtp://host:port" (STARTTLS, port 587 by
   * default) or "smtps://host:port" (TLS, port 465 by default).
   */
  readonly url: string
  /** Sender address; required for e-mail. */
  readonly sender: string
  /** Up to 20 recipient addresses; required for e-mail. */
  readonly recipients: readonly string[]
  /** SMTP user name; empty for no authentication. */
  readonly username: string
  /** Send e-mail without TLS, as to a local relay. Excludes username. */
  readonly plaintext: boolean
  /** Omit problems whose urgency is SOON. */
  readonly urgentOnly: boolean
  /** Changes are grouped until none has occurred for this long, at most 3600; 0 means 90. */
  readonly groupSeconds: number
  /** If not 0, the target gets a heartbeat at this interval instead of notifications; 10 to 86400. */
  readonly heartbeatSeconds: number
  /** The service behind a webhook; absent for GENERIC and for e-mail. */
  readonly format?: NotificationFormat
}

/** Observed state of a notification target. */
export interface NotificationTargetStatus {
  /** When the receiver last accepted a message; absent if it never has. */
  readonly deliveredAt?: number
  /** Why the last delivery failed; empty if it succeeded. */
  readonly error: string
  /** Messages that await delivery. */
  readonly queued: number
  /** Total number of messages dropped from a full queue. */
  readonly dropped: number
  /** Whether the target has a signing key. */
  readonly signed: boolean
  /** No delivery is attempted before this time, which the receiver has set with Retry-After. */
  readonly retryAt?: number
}

/** A webhook or mail server that is notified of problems, failovers and failed backups. */
export interface NotificationTarget {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: NotificationTargetSpec
  /** Observed state. */
  readonly status: NotificationTargetStatus
}
