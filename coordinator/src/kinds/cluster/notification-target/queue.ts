/** Adds messages to a target's bounded queue, and removes them once they are delivered. */
import {
  eventMessage,
  type Finding,
  type NotificationTarget,
  sameData,
} from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import type { Notification } from './records.ts'

/** A long outage of the target must not let one message grow without end. */
const MAX_CARRIED = 100
const MAX_MESSAGES = 20
const MAX_QUEUE_BYTES = 256 * 1_024
/** A wrong Retry-After must not silence a target for days. */
const MAX_RETRY_DELAY_MS = 3_600_000

/**
 * Queues a message about cluster changes for a target, and advances the target's cursor, which
 * marks the problems and events already reported. Both happen in one transaction, so that no change
 * is missed. Without `changes`, only the cursor advances.
 */
export function decideQueueNotification(
  state: StateView,
  { changes, cursor, name, stamp, targetUid }: CommandOf<'QueueNotification'>,
): Decision {
  const draft = createDraft(state, stamp)
  const target = draft.get('notificationTarget', name)

  // The target may have been deleted or recreated since the message was prepared.
  if (target?.meta.uid !== targetUid) return draft.decision({ name })

  const queued = [...draft.get('notificationQueue', name)!.messages]
  if (changes) queued.push({ id: stamp.uid, type: 'cluster.changed', time: stamp.now, changes })

  const messages = withinLimits(queued)
  draft.put('notificationQueue', name, { cursor, messages })

  const dropped = target.status.dropped + queued.length - messages.length
  const status = { ...target.status, queued: messages.length, dropped }
  if (changes) draft.put('notificationTarget', name, { ...target, status })
  return draft.decision({ name })
}

/** Drops the oldest messages until the queue is within its limits. The newest always stays. */
function withinLimits(messages: readonly Notification[]): readonly Notification[] {
  const [oldest, next, ...rest] = messages
  const sizeBytes = Buffer.byteLength(JSON.stringify(messages))
  if (!next || (messages.length <= MAX_MESSAGES && sizeBytes <= MAX_QUEUE_BYTES)) return messages
  return withinLimits([afterDropping(oldest!, next), ...rest])
}

/**
 * A full notification queue drops a message. This returns the `next` message with the dropped
 * message's resolved problems added, except those that `next` already mentions. Without that, a
 * paging service would never learn that they are resolved, and would keep their alerts open.
 */
function afterDropping(dropped: Notification, next: Notification): Notification {
  const changes = next.changes!
  const mentioned = [...changes.opened, ...changes.ongoing, ...changes.resolved]
  const isMentioned = ({ count, reason, subjects, urgency }: Finding): boolean =>
    mentioned.some(
      (one) =>
        one.reason === reason &&
        one.urgency === urgency &&
        one.count > one.subjects.length === count > subjects.length &&
        subjects.every((subject) => one.subjects.includes(subject)),
    )

  const carried = dropped.changes!.resolved.filter((one) => !isMentioned(one)).slice(0, MAX_CARRIED)

  return {
    ...next,
    changes: { ...changes, resolved: [...changes.resolved, ...carried] },
    droppedMessages: (dropped.droppedMessages ?? 0) + 1,
  }
}

/** Clears the Retry-After delay that the target's receiver has requested. */
export function withoutRetryDelay(target: NotificationTarget): NotificationTarget {
  const { retryAt: _, ...status } = target.status
  return { ...target, status }
}

/**
 * Records the result of a delivery attempt in the target's status, and removes the message from the
 * queue if it was delivered. Writes nothing if the attempt only repeats the previous error.
 */
export function decideReportDelivery(
  state: StateView,
  { messageId, name, result, stamp, targetUid }: CommandOf<'ReportNotificationDelivery'>,
): Decision {
  const draft = createDraft(state, stamp)
  const target = draft.get('notificationTarget', name)

  // The target may have been deleted or recreated during the delivery attempt.
  if (target?.meta.uid !== targetUid) return draft.decision({ name })

  const queue = draft.get('notificationQueue', name)!

  // A message whose delivery has failed stays in the queue.
  const messages = queue.messages.filter(({ id }) => !result.isDelivered || id !== messageId)
  if (messages.length < queue.messages.length) {
    draft.put('notificationQueue', name, { ...queue, messages })
  }

  const status = {
    ...withoutRetryDelay(target).status,
    error: eventMessage(result.error),
    queued: messages.length,
  }
  if (result.isDelivered) status.deliveredAt = stamp.now

  if (result.retryAfterMs) {
    status.retryAt = stamp.now + Math.min(result.retryAfterMs, MAX_RETRY_DELAY_MS)
  }

  if (!sameData(status, target.status)) draft.put('notificationTarget', name, { ...target, status })
  return draft.decision({ name })
}
