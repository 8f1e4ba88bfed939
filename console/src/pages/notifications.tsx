/** The page that lists and manages notification targets. */
import type { NotificationTarget } from '@keelson/shared/model'
import { getNotificationTarget, listNotificationTargets } from '@keelson/shared/web'
import { ago } from '../format.ts'
import type { StatusLabel } from '../status-labels.ts'
import {
  CREATE_TARGET,
  describeContent,
  describeService,
  TARGET_ACTIONS,
} from './notification-actions.ts'
import { resourcePage } from './resource-list/index.ts'

function stateOf({ status }: NotificationTarget): StatusLabel {
  if (status.error) return ['bad', 'Failed']
  return status.deliveredAt ? ['ok', 'Ready'] : ['hold', 'Untested']
}

export const Notifications = resourcePage({
  page: 'notifications',
  title: 'Notifications',
  noun: 'notification target',
  command: 'notification-target',
  about: 'Get an e-mail, a chat message or a page when a problem opens or ends.',
  source: {
    method: listNotificationTargets,
    on: ['notification-target'],
    rowsOf: ({ notificationTargets }) => notificationTargets,
  },
  get: getNotificationTarget,
  rowOf: ({ notificationTarget }) => notificationTarget,
  stateOf,
  properties: [
    ['Service', describeService],
    ['Destination', ({ spec }) => spec.recipients.join(', ') || spec.url],
    ['Receives', describeContent],
    ['Last delivery', ({ status }) => (status.deliveredAt ? ago(status.deliveredAt) : 'never')],
    ['Queued', ({ status }) => String(status.queued)],
  ],
  sections: ({ of: { status } }) => (status.error ? <p class="note">{status.error}</p> : null),
  create: CREATE_TARGET,
  actions: TARGET_ACTIONS,
})
