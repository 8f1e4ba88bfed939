/** Forms that create, edit, test and delete notification targets. */
import type {
  NotificationFormat,
  NotificationTarget,
  NotificationTargetSpec,
} from '@keelson/shared/model'
import {
  createNotificationTarget,
  deleteNotificationTarget,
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
  sameResource,
} from '../actions/index.ts'
import { type Field, flagValue, type Values } from '../forms/index.ts'

const isEmail = ({ url = '' }: Values): boolean => url.trim().startsWith('smtp')

const SERVICES: Readonly<Record<NotificationFormat, string>> = {
  Generic: 'Generic webhook',
  Slack: 'Slack',
  Discord: 'Discord',
  Teams: 'Microsoft Teams',
  Ntfy: 'ntfy',
  Pagerduty: 'PagerDuty',
}

const ROUTING_KEY: Field = { name: 'routingKey', label: 'Integration key', kind: 'password' }
const ACCESS_TOKEN: Field = {
  name: 'accessToken',
  label: 'Access token',
  kind: 'password',
  hint: 'Only for a protected topic',
}

function formatOf(values: Values): NotificationFormat {
  return isEmail(values) || !values.format ? 'Generic' : (values.format as NotificationFormat)
}

/** Anyone who knows the path of a chat service's URL can post, and viewers can read the spec. */
function splitUrl(values: Values): { readonly url: string; readonly secretPath: string } {
  const url = values.url?.trim() ?? ''
  const isChat = !['Generic', 'Pagerduty'].includes(formatOf(values))
  const [, origin, secretPath] = /^(https?:\/\/[^/]+)(\/[^#]+)/.exec(url) ?? []

  return isChat && origin && secretPath ? { url: origin, secretPath } : { url, secretPath: '' }
}

/** The kind of receiver. */
export function describeService({ spec }: NotificationTarget): string {
  return spec.sender ? 'E-mail' : SERVICES[spec.format ?? 'Generic']
}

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
    {
      name: 'format',
      label: 'Service',
      kind: 'choice',
      initial: spec?.format ?? 'Generic',
      options: Object.entries(SERVICES).map(([value, label]) => ({ value, label })),
      hint: 'For a chat service, the path of the URL is stored as a secret',
      when: (values) => !isEmail(values),
    },
    {
      ...ROUTING_KEY,
      required: spec?.format !== 'Pagerduty',
      when: (values) => formatOf(values) === 'Pagerduty',
    },
    { ...ACCESS_TOKEN, when: (values) => formatOf(values) === 'Ntfy' },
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
  const format = formatOf(values)
  const email: Values = isEmail(values) ? values : {}
  return {
    url: splitUrl(values).url,
    ...(format !== 'Generic' && { format }),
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
    noun: 'notification target',
    command: 'notification-target',
    isClusterWide: true,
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

/** The secrets that the form changes. A new URL does not get the secret path of the old one. */
function secretsOf(values: Values, current?: NotificationTarget): Values {
  const { secretPath, url } = splitUrl(values)
  const isMoved = current !== undefined && current.spec.url !== url
  const secrets: Record<string, string> = secretPath || isMoved ? { secretPath } : {}

  for (const { name } of [ROUTING_KEY, ACCESS_TOKEN]) {
    const value = values[name]?.trim()
    if (value) secrets[name] = value
  }

  return secrets
}

/** Also stores the form's secrets. `currentOf` gives the target that is edited. */
function withSecrets<Row extends Managed>(
  action: Action<Row>,
  currentOf?: (row: Row) => NotificationTarget,
): Action<Row> {
  const nameOf = (row: Row, { name = '' }: Values): string => currentOf?.(row).meta.name ?? name

  return {
    ...action,
    async run(row, values, context) {
      const outcome = await action.run(row, values, context)

      const secrets = secretsOf(values, currentOf?.(row))
      if (Object.keys(secrets).length > 0) {
        const target = { name: nameOf(row, values), expectedUid: currentOf?.(row).meta.uid ?? '' }
        await context.sendUnchecked(setNotificationTargetSecrets, { ...secrets, ...target })
      }

      return outcome
    },
  }
}

export const CREATE_TARGET: Action<Managed> = withSecrets(createAction(FORM))

/** The actions on a target. */
export const TARGET_ACTIONS: readonly Action<NotificationTarget>[] = [
  {
    title: 'Test',
    done: 'accepted the test message',
    method: 'TestNotificationTarget',
    async run({ meta }, _, { sendUnchecked }) {
      await sendUnchecked(testNotificationTarget, { name: meta.name, ...sameResource(meta) })
      return 'gets a test message'
    },
  },
  withSecrets(editAction(FORM), (target) => target),
  {
    title: 'Set secrets',
    done: 'updated',
    method: 'SetNotificationTargetSecrets',
    isForOne: true,
    fieldsOf: ([target]) => (target?.spec.sender ? EMAIL_SECRETS : WEBHOOK_SECRETS),
    async run({ meta }, values, { send }) {
      const entered = Object.fromEntries(Object.entries(values).filter(([, value]) => value))
      await send(setNotificationTargetSecrets, {
        ...entered,
        name: meta.name,
        ...sameResource(meta),
      })

      return 'uses these secrets for the next delivery'
    },
  },
  deleteAction(deleteNotificationTarget, () => 'is removed with its queued messages'),
]
