/** Validates a notification target's spec and secrets. Errors never quote a URL or a secret. */
import type { NotificationTargetSpec } from '@keelson/shared/model'
import { checkUnique, refuseField } from '../../common/rules.ts'
import type { NotificationSecrets } from './records.ts'

/** Longer than a failover takes, so that one message reports both node failure and failover. */
const DEFAULT_GROUP_SECONDS = 90
const MAX_GROUP_SECONDS = 3_600
const MIN_HEARTBEAT_SECONDS = 10
const MAX_HEARTBEAT_SECONDS = 86_400
const EMAIL_ADDRESS = /^[\w.!#$%&'*+/=?^`{|}~-]{1,64}@[a-z\d.-]{1,253}$/i
const SINGLE_LINE = /^\P{Cc}{0,1024}$/u

/** Whether the target is a mail server rather than a webhook. */
export function isEmailTarget({ url }: NotificationTargetSpec): boolean {
  return url.startsWith('smtp')
}

/**
 * Validates the spec of a webhook or e-mail target, and returns it with the defaults filled in.
 * Throws INVALID_ARGUMENT.
 */
export function admitNotificationSpec(spec: NotificationTargetSpec): NotificationTargetSpec {
  const { groupSeconds, heartbeatSeconds } = spec
  const url = /^(http|smtp)s?:\/\/[!-~]{1,2048}$/.test(spec.url) ? URL.parse(spec.url) : null
  if (!url?.hostname) refuseField('spec.url', 'must be an http, https, smtp or smtps URL')
  if (url.username || url.password) refuseField('spec.url', 'must not contain credentials')

  if (isEmailTarget(spec)) {
    checkEmail(spec, url)
  } else if (spec.sender || spec.recipients.length > 0 || spec.username || spec.plaintext) {
    refuseField('spec', 'sender, recipients, username and plaintext apply only to e-mail')
  }

  if (groupSeconds > MAX_GROUP_SECONDS) {
    refuseField('spec.group_seconds', `must be at most ${MAX_GROUP_SECONDS}`)
  }

  const isHeartbeatInRange =
    heartbeatSeconds >= MIN_HEARTBEAT_SECONDS && heartbeatSeconds <= MAX_HEARTBEAT_SECONDS
  if (heartbeatSeconds !== 0 && !isHeartbeatInRange) {
    refuseField(
      'spec.heartbeat_seconds',
      `must be ${MIN_HEARTBEAT_SECONDS} to ${MAX_HEARTBEAT_SECONDS}, or 0 for no heartbeat`,
    )
  }

  // The default format is stored as an absent field, so that specs with and without it are equal.
  const { format = 'Generic', ...others } = spec
  const admitted = { ...others, groupSeconds: groupSeconds || DEFAULT_GROUP_SECONDS }
  if (format === 'Generic') return admitted

  if (isEmailTarget(spec)) refuseField('spec.format', 'applies only to an http or https URL')

  if (format === 'Pagerduty' && heartbeatSeconds > 0) {
    refuseField('spec.heartbeat_seconds', 'PagerDuty takes no heartbeats; use an uptime monitor')
  }

  return { ...admitted, format }
}

/** Validates an e-mail target's SMTP URL, addresses and TLS setting. Throws INVALID_ARGUMENT. */
function checkEmail(spec: NotificationTargetSpec, url: URL): void {
  const { plaintext, recipients, sender, username } = spec
  if (url.pathname.length > 1 || url.search) {
    refuseField('spec.url', 'a mail server has no path or query')
  }

  checkAddress('spec.sender', sender)
  if (recipients.length === 0) refuseField('spec.recipients', 'is required for e-mail')

  for (const [index, address] of recipients.entries()) {
    checkAddress(`spec.recipients[${index}]`, address)
  }

  checkUnique('spec.recipients', recipients)
  checkSingleLine('spec.username', username)
  if (plaintext && username) refuseField('spec.plaintext', 'a password is never sent without TLS')
  if (plaintext && url.protocol === 'smtps:') refuseField('spec.plaintext', 'smtps always uses TLS')
}

/** Validates the format of each secret that is set. Raises INVALID_ARGUMENT. */
export function checkSecrets(secrets: NotificationSecrets): void {
  const { accessToken = '', password = '', routingKey = '', secretPath, signingKey } = secrets
  const isKey = (key: string): boolean =>
    /^whsec_(?=.{32,88}$)([a-zA-Z\d+/]{4})+([a-zA-Z\d+/]{2}==|[a-zA-Z\d+/]{3}=)?$/.test(key)
  if (signingKey && !isKey(signingKey)) {
    refuseField('signing_key', 'must be "whsec_" and 24 to 64 bytes in base64')
  }

  if (secretPath && !/^\/[!-~]{0,2047}$/.test(secretPath)) {
    refuseField('secret_path', 'must start with "/" and have at most 2048 URL characters')
  }

  checkSingleLine('password', password)
  checkToken('routing_key', routingKey)
  checkToken('access_token', accessToken)
}

function checkToken(path: string, token: string): void {
  if (!/^[\w.~+/=-]*$/.test(token)) refuseField(path, 'must be one word, without spaces or quotes')
}

function checkAddress(path: string, address: string): void {
  if (!EMAIL_ADDRESS.test(address)) {
    refuseField(path, 'must be an address such as "ops@example.com"')
  }
}

function checkSingleLine(path: string, text: string): void {
  if (!SINGLE_LINE.test(text)) refuseField(path, 'must be one line of at most 1024 characters')
}
