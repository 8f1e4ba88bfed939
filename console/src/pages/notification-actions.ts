/** Forms that create, edit, test and delete notification targets. */
import type { NotificationTarget, NotificationTargetSpec } from '@keelson/shared/model'
import {
  callApi,
  createNotificationTarget,
  deleteNotificationTarget,
  getNotificationTarget,
  setNotificationTargetSecrets,
  testNotificationTarget,
  updateNotificationTarget,
} from '@keelson/shared/web'
import {
  type Action,
  createAction,
  deleteAction,
  editAction,
  type Managed,
  type ResourceForm,
} from '../actions/index.ts'
import { cli, type Field, flagValue, type Values } from '../forms/index.ts'

const isEmail = ({ url = '' }: Values): boolean => url.trim().startsWith('smtp')

/** What the target receives. */
export function describeContent({ spec }: NotificationTarget): string {
  if (spec.heartbeatSeconds) return `a heartbeat every ${spec.heartbeatSeconds} s`
  return spec.urgentOnly ? 'urgent problems' : 'all problems'
}

function emailFields(spec?: NotificationTargetSpec): Field[] {
  const fields: Field[] = [
    {
      name: 'sender',
      label: 'From',
      kind: 'text',
      initial: spec?.sender ?? '',
      required: true,
      errorPattern: /sender/,
    },
    {
      name: 'recipients',
      label: 'To',
      kind: 'text',
      initial: spec?.recipients.join(', ') ?? '',
      required: true,
      hint: 'Separate addresses with commas',
      errorPattern: /recipients/,
    },
    {
      name: 'username',
      label: 'SMTP user',
      kind: 'text',
      initial: spec?.username ?? '',
      hint: 'Enter the password afterward, with Set secrets',
    },
    { name: 'plaintext', label: 'Without TLS', kind: 'flag', initial: flagValue(spec?.plaintext) },
  ]
  return fields.map((field) => ({ ...field, when: isEmail }))
}

function fieldsOf(current?: NotificationTarget): Field[] {
  const spec = current?.spec
  return [
    {
      name: 'url',
      label: 'URL',
      kind: 'text',
      initial: spec?.url ?? '',
      required: true,
      hint: 'https://hooks.example.com/keelson, or smtp://mail.example.com for e-mail',
      errorPattern: /spec\.url/,
    },
    ...emailFields(spec),
    {
      name: 'urgentOnly',
      label: 'Only urgent problems',
      kind: 'flag',
      initial: flagValue(spec?.urgentOnly),
    },
    {
      name: 'group',
      label: 'Grouping interval',
      kind: 'number',
      group: 'Timing',
      initial: String(spec?.groupSeconds ?? ''),
      placeholder: '90',
      hint: 'Seconds without a change before a message is sent',
    },
    {
      name: 'heartbeat',
      label: 'Heartbeat interval',
      kind: 'number',
      group: 'Timing',
      initial: String(spec?.heartbeatSeconds || ''),
      placeholder: 'None',
      hint: 'Seconds; the target then gets only heartbeats',
    },
  ]
}

function specOf(values: Values): NotificationTargetSpec {
  const email: Values = isEmail(values) ? values : {}
  return {
    url: values.url?.trim() ?? '',
    sender: email.sender?.trim() ?? '',
    recipients: email.recipients?.match(/[^\s,;]+/g) ?? [],
    username: email.username?.trim() ?? '',
    plaintext: Boolean(email.plaintext),
    urgentOnly: Boolean(values.urgentOnly),
    groupSeconds: Number(values.group ?? 0),
    heartbeatSeconds: Number(values.heartbeat ?? 0),
  }
}

const FORM: ResourceForm<NotificationTarget, { readonly notificationTarget?: NotificationTarget }> =
  {
    kind: 'NotificationTarget',
    noun: 'notification target',
    command: 'notification-target',
    isClusterWide: true,
    get: getNotificationTarget,
    create: createNotificationTarget,
    update: updateNotificationTarget,
    rowOf: ({ notificationTarget }) => notificationTarget,
    fieldsOf,
    specOf,
    describe: (target) => `receives ${describeContent(target)}`,
  }

const SECRET = { kind: 'password', placeholder: 'Unchanged' } as const
const EMAIL_SECRETS: Field[] = [{ ...SECRET, name: 'password', label: 'SMTP password' }]
const WEBHOOK_SECRETS: Field[] = [
  { ...SECRET, name: 'signingKey', label: 'Signing key', hint: 'whsec_ and 32 bytes in base64' },
  {
    ...SECRET,
    name: 'secretPath',
    label: 'Secret path',
    hint: "Replaces the URL's path and query",
  },
]

/** Creates a target without secrets. */
export const CREATE_TARGET: Action<Managed> = createAction(FORM)

/** The actions on a target. */
export const TARGET_ACTIONS: readonly Action<NotificationTarget>[] = [
  {
    title: 'Test',
    done: 'accepted the test message',
    method: 'TestNotificationTarget',
    commandOf: ({ meta }) => cli('notification-target test', [meta.name]),
    async run({ meta: { name } }, _, dryRun) {
      if (!dryRun) await callApi(testNotificationTarget, { name })
      return 'gets a test message'
    },
  },
  editAction(FORM),
  {
    title: 'Set secrets',
    done: 'updated',
    method: 'SetNotificationTargetSecrets',
    isForOne: true,
    fieldsOf: ([target]) => (target?.spec.sender ? EMAIL_SECRETS : WEBHOOK_SECRETS),
    commandOf: ({ meta: { name } }, { password, secretPath, signingKey }) =>
      cli('notification-target update', [name], {
        'password-file': password && `${name}.password`,
        'key-file': signingKey && `${name}.key`,
        'url-file': secretPath && `${name}.url`,
      }),
    async run({ meta: { name } }, values, dryRun) {
      const entered = Object.fromEntries(Object.entries(values).filter(([, value]) => value))
      await callApi(setNotificationTargetSecrets, { ...entered, name, dryRun })
      return 'uses these secrets for the next delivery'
    },
  },
  deleteAction(
    'notification-target',
    deleteNotificationTarget,
    () => 'is removed with its queued messages',
  ),
]
