/** Creates, changes and deletes notification targets. */
import { type NotificationTarget, sameData } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { checkVersion, isRepeatedCreate, newMeta, requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { checkSecrets } from './admit.ts'
import { withoutRetryDelay } from './queue.ts'
import type { NotificationQueue } from './records.ts'

const NOUN = 'notification-target'
const MAX_TARGETS = 16

/** Returns the named notification target, or throws NOT_FOUND. */
export function findNotificationTarget(state: StateView, name: string): NotificationTarget {
  return requireFound(state.table('notificationTarget').get(name), NOUN, name)
}

/**
 * An empty message queue whose cursor starts at the latest event and has no known problems. The
 * first message therefore reports the problems that are already open, but no past events.
 */
function emptyQueue(state: StateView): NotificationQueue {
  return { cursor: { findings: [], eventSequence: state.lastEventSequence }, messages: [] }
}

/** Adds a target without secrets. */
export function decideCreateTarget(
  state: StateView,
  { labels, name, spec, stamp }: CommandOf<'CreateNotificationTarget'>,
): Decision {
  const targets = state.table('notificationTarget')
  const draft = createDraft(state, stamp)
  if (isRepeatedCreate(NOUN, targets.get(name), spec)) return draft.decision({ name })

  if (targets.size >= MAX_TARGETS) {
    refusePrecondition(
      `cannot create notification target "${name}": the limit is ${MAX_TARGETS} targets`,
      'delete unused targets first',
    )
  }

  const status = { error: '', queued: 0, dropped: 0, signed: false }
  draft.put('notificationTarget', name, { meta: newMeta(name, labels, stamp), spec, status })
  draft.put('notificationQueue', name, emptyQueue(state))
  draft.event('Normal', 'NotificationTargetCreated', `${NOUN}/${name}`, new URL(spec.url).host)
  return draft.decision({ name })
}

/**
 * Replaces a target's spec. Queued messages are kept, and go to the new URL. The exception is a
 * target that has a heartbeat interval before or after the update: its queue is emptied.
 */
export function decideUpdateTarget(
  state: StateView,
  { expectedResourceVersion, name, spec, stamp }: CommandOf<'UpdateNotificationTarget'>,
): Decision {
  const { meta, spec: stored, status } = withoutRetryDelay(findNotificationTarget(state, name))
  checkVersion(NOUN, name, meta, expectedResourceVersion)

  const draft = createDraft(state, stamp)
  if (sameData(spec, stored)) return draft.decision({ name })

  // A heartbeat target gets no messages about changes, so its queue's position in the event log
  // stands still. Without a reset, turning heartbeats off would send the events since that
  // position.
  const resetsQueue = spec.heartbeatSeconds > 0 || stored.heartbeatSeconds > 0
  if (resetsQueue) draft.put('notificationQueue', name, emptyQueue(state))

  draft.put('notificationTarget', name, {
    meta: { ...meta, generation: meta.generation + 1 },
    spec,
    status: resetsQueue ? { ...status, queued: 0 } : status,
  })
  draft.event('Normal', 'NotificationTargetUpdated', `${NOUN}/${name}`, new URL(spec.url).host)
  return draft.decision({ name })
}

/**
 * Updates a notification target's secrets, and keeps those that the command omits. Also clears any
 * Retry-After delay that the receiver has requested.
 */
export function decideSetSecrets(
  state: StateView,
  command: CommandOf<'SetNotificationTargetSecrets'>,
): Decision {
  const { name, stamp } = command
  checkSecrets(command)

  const target = withoutRetryDelay(findNotificationTarget(state, name))
  const stored = state.table('notificationSecret').get(name)
  const secrets = {
    signingKey: command.signingKey ?? stored?.signingKey ?? '',
    password: command.password ?? stored?.password ?? '',
    secretPath: command.secretPath ?? stored?.secretPath ?? '',
    routingKey: command.routingKey ?? stored?.routingKey ?? '',
    accessToken: command.accessToken ?? stored?.accessToken ?? '',
  }

  const draft = createDraft(state, stamp)
  const status = { ...target.status, signed: secrets.signingKey !== '' }
  draft.put('notificationSecret', name, secrets)
  draft.put('notificationTarget', name, { ...target, status })
  draft.event('Normal', 'NotificationTargetUpdated', `${NOUN}/${name}`, 'its secrets were set')
  return draft.decision({ name })
}

/** Deletes a target with its secrets and queue. */
export function decideDeleteTarget(
  state: StateView,
  { name, stamp }: CommandOf<'DeleteNotificationTarget'>,
): Decision {
  const { status } = findNotificationTarget(state, name)
  const draft = createDraft(state, stamp)
  draft.remove('notificationTarget', name)
  draft.remove('notificationQueue', name)
  if (state.table('notificationSecret').has(name)) draft.remove('notificationSecret', name)

  const message = `undelivered messages: ${status.queued}`
  draft.event('Normal', 'NotificationTargetDeleted', `${NOUN}/${name}`, message)
  return draft.decision({ name })
}
