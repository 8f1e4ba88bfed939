/** Adds messages to a target's bounded queue, and removes them once they are delivered. */
import { eventMessage, sameData } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import type { Notification } from './records.ts'

const MAX_MESSAGES = 20
const MAX_QUEUE_BYTES = 256 * 1_024

/** Moves the cursor and queues the message in one transaction, so that no change is missed. */
export function decideQueueNotification(
  state: StateView,
  { changes, cursor, name, stamp, targetUid }: CommandOf<'QueueNotification'>,
): Decision {
  const draft = createDraft(state, stamp)
  const target = draft.get('notificationTarget', name)
  if (target?.meta.uid !== targetUid) return draft.decision({ name })
  const all = [...draft.get('notificationQueue', name)!.messages]
  if (changes) all.push({ id: stamp.uid, type: 'cluster.changed', time: stamp.now, changes })
  const messages = withinLimits(all)
  draft.put('notificationQueue', name, { cursor, messages })
  const dropped = target.status.dropped + all.length - messages.length
  const status = { ...target.status, queued: messages.length, dropped }
  if (changes) draft.put('notificationTarget', name, { ...target, status })
  return draft.decision({ name })
}

/** Drops the oldest messages, and counts them in the first that remains. */
function withinLimits(messages: readonly Notification[]): readonly Notification[] {
  const [oldest, next, ...rest] = messages
  const sizeBytes = Buffer.byteLength(JSON.stringify(messages))
  if (!next || (messages.length <= MAX_MESSAGES && sizeBytes <= MAX_QUEUE_BYTES)) return messages
  return withinLimits([{ ...next, droppedMessages: (oldest!.droppedMessages ?? 0) + 1 }, ...rest])
}

/** Records a delivery attempt. A repeated error writes nothing. */
export function decideReportDelivery(
  state: StateView,
  { messageId, name, result, stamp, targetUid }: CommandOf<'ReportNotificationDelivery'>,
): Decision {
  const draft = createDraft(state, stamp)
  const target = draft.get('notificationTarget', name)
  if (target?.meta.uid !== targetUid) return draft.decision({ name })
  const queue = draft.get('notificationQueue', name)!
  const messages = queue.messages.filter(({ id }) => !result.isDelivered || id !== messageId)
  if (messages.length < queue.messages.length)
    draft.put('notificationQueue', name, { ...queue, messages })
  const status = { ...target.status, error: eventMessage(result.error), queued: messages.length }
  if (result.isDelivered) status.deliveredAt = stamp.now
  if (!sameData(status, target.status)) draft.put('notificationTarget', name, { ...target, status })
  return draft.decision({ name })
}
