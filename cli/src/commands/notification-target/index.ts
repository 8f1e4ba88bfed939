/** `keelson notification-target`: manage the webhooks and mail servers that are notified. */
import { defineNoun } from '../../noun/index.ts'
import { notificationTargetKind } from './kind.ts'
import { create, test, update } from './verbs.ts'

export const notificationTarget = defineNoun(
  'manage notifications by e-mail and webhook',
  {
    resource: 'NotificationTarget',
    kind: notificationTargetKind,
    title: 'notification targets',
    example: 'ops',
    remove: { summary: 'delete a notification target and its queued messages' },
    manifest: {
      spec: 'completed',
      caveat: () =>
        'manifests contain no secrets; set them with "keelson notification-target update"',
    },
  },
  [create, update, test],
)
