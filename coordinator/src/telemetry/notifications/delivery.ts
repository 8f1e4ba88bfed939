/** The interface between the notifier and the webhook and e-mail senders. */
import type { NotificationTargetSpec } from '@keelson/shared/model'
import type { DeliveryResult, Notification, NotificationSecrets } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'

/** One attempt to deliver a message. */
export interface Delivery {
  readonly spec: NotificationTargetSpec
  readonly secrets: NotificationSecrets
  readonly clusterId: string
  readonly message: Notification
}

/** An HTTP POST to a webhook. The content type is JSON unless `headers` has another. */
export interface WebhookRequest {
  readonly body: string
  readonly headers?: Readonly<Record<string, string>>
  /** Appended to the URL's query. */
  readonly query?: string
}

/** Makes one attempt. */
export type Send = (delivery: Delivery, signal: AbortSignal) => Promise<DeliveryResult>

/** Addresses a message to an existing target. */
export function deliveryTo(state: StateView, name: string, message: Notification): Delivery {
  return {
    spec: state.table('notificationTarget').get(name)!.spec,
    secrets: state.table('notificationSecret').get(name) ?? {},
    clusterId: state.cluster.get('info')!.clusterId,
    message,
  }
}
