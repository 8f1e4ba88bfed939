/** Reads a notification target's spec from flags, and its secrets from the files that they name. */
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { NotificationFormat, type NotificationTargetSpec } from '@keelson/shared/api'
import { errorChain } from '@keelson/shared/errors'
import { parseDuration } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { readLine } from '../../files/index.ts'
import {
  type Arguments,
  choice,
  type Invocation,
  optionalToggle,
  text,
  texts,
  valueFlag,
} from '../../verb/index.ts'

const FILE = { complete: 'file' }
const MAX_SECONDS = 86_400

/** By the value of `--format`. */
export const FORMATS = {
  generic: undefined,
  slack: NotificationFormat.NOTIFICATION_FORMAT_SLACK,
  discord: NotificationFormat.NOTIFICATION_FORMAT_DISCORD,
  teams: NotificationFormat.NOTIFICATION_FORMAT_TEAMS,
  ntfy: NotificationFormat.NOTIFICATION_FORMAT_NTFY,
  pagerduty: NotificationFormat.NOTIFICATION_FORMAT_PAGERDUTY,
} as const

function parseSeconds(value: string): number {
  const seconds = value === '0' ? 0 : Math.ceil(parseDuration(value) / 1_000)
  if (seconds > MAX_SECONDS) throw usageError(`${value} is longer than a day`)
  return seconds
}

/** Shared by `create` and `update`. */
export const targetFlags = {
  url: text('url', 'webhook URL, or a mail server as smtp://host:port or smtps://host:port'),
  urlFile: text('file', 'file with a webhook URL whose path or query is secret', FILE),
  format: choice(
    ['generic', 'slack', 'discord', 'teams', 'ntfy', 'pagerduty'],
    'service behind the webhook (default: generic)',
  ),
  routingKeyFile: text('file', 'file with the PagerDuty integration key', FILE),
  accessTokenFile: text('file', 'file with the ntfy access token', FILE),
  saveKey: text('file', 'generate a webhook signing key and write it to this new file', FILE),
  keyFile: text('file', 'read an existing webhook signing key from this file', FILE),
  mailFrom: text('address', 'sender of e-mail'),
  mailTo: texts('address', 'recipient of e-mail; may be repeated'),
  username: valueFlag('name', 'SMTP user; empty for none', String),
  passwordFile: text('file', 'file with the SMTP password', FILE),
  tls: optionalToggle('send e-mail without TLS, as to a local relay'),
  warnings: optionalToggle('omit problems that are not urgent'),
  group: valueFlag(
    'duration',
    'group changes until this long passes without one (default: 90s)',
    parseSeconds,
  ),
  heartbeat: valueFlag(
    'duration',
    'send only a heartbeat, at this interval; 0 for none',
    parseSeconds,
  ),
}

type Flags = Invocation<Arguments, typeof targetFlags>['flags']

/** An undefined secret keeps its stored value. */
export interface Secrets {
  readonly signingKey: string | undefined
  readonly password: string | undefined
  readonly secretPath: string | undefined
  readonly routingKey: string | undefined
  readonly accessToken: string | undefined
}

/** Applies the flags to a spec. A generated signing key still needs `saveSigningKey`. */
export async function readTarget(
  directory: string,
  base: NotificationTargetSpec,
  flags: Flags,
): Promise<{ readonly spec: NotificationTargetSpec; readonly secrets: Secrets }> {
  const { secretPath, url = base.url } = await readUrl(directory, flags)
  const spec = {
    url,
    sender: flags.mailFrom ?? base.sender,
    recipients: flags.mailTo.length > 0 ? [...flags.mailTo] : base.recipients,
    username: flags.username ?? base.username,
    plaintext: flags.tls === undefined ? base.plaintext : !flags.tls,
    urgentOnly: flags.warnings === undefined ? base.urgentOnly : !flags.warnings,
    groupSeconds: flags.group ?? base.groupSeconds,
    heartbeatSeconds: flags.heartbeat ?? base.heartbeatSeconds,
    format: flags.format ? FORMATS[flags.format] : base.format,
  }

  const { accessTokenFile, passwordFile, routingKeyFile } = flags
  if (routingKeyFile && spec.format !== FORMATS.pagerduty) {
    throw usageError('--routing-key-file needs --format pagerduty')
  }

  if (spec.format === FORMATS.pagerduty && base.format !== spec.format && !routingKeyFile) {
    throw usageError('--format pagerduty needs --routing-key-file')
  }

  if (accessTokenFile && spec.format !== FORMATS.ntfy) {
    throw usageError('--access-token-file needs --format ntfy')
  }

  const secrets = {
    password: passwordFile && (await readLine(directory, passwordFile)),
    signingKey: await readSigningKey(directory, flags),
    secretPath,
    routingKey: routingKeyFile && (await readLine(directory, routingKeyFile)).trim(),
    accessToken: accessTokenFile && (await readLine(directory, accessTokenFile)).trim(),
  }

  return { spec, secrets }
}

async function readUrl(
  directory: string,
  { url, urlFile }: Flags,
): Promise<{ url?: string; secretPath?: string }> {
  if (url && urlFile) throw usageError('--url and --url-file exclude each other')
  if (!urlFile) return url ? { url, secretPath: '' } : {}

  const parsed = URL.parse(await readLine(directory, urlFile))
  if (!parsed || !/^https?:$/.test(parsed.protocol) || parsed.username || parsed.password) {
    throw usageError(`${urlFile} must contain an http or https URL without a user name`)
  }

  return { url: parsed.origin, secretPath: parsed.pathname + parsed.search }
}

async function readSigningKey(
  directory: string,
  { keyFile, saveKey }: Flags,
): Promise<string | undefined> {
  if (keyFile && saveKey) throw usageError('--save-key and --key-file exclude each other')
  if (!saveKey) return keyFile && (await readLine(directory, keyFile)).trim()

  if (existsSync(resolve(directory, saveKey))) {
    throw usageError(`${saveKey} exists`, 'pass --key-file to use its key')
  }

  return `whsec_${randomBytes(32).toString('base64')}`
}

/** Writes a generated key to the file of `--save-key`, if the flag is given. */
export async function saveSigningKey(
  directory: string,
  { saveKey }: Flags,
  { signingKey }: Secrets,
): Promise<void> {
  if (!saveKey) return

  const path = resolve(directory, saveKey)
  await writeFile(path, `${signingKey}\n`, { flag: 'wx', mode: 0o600 }).catch((error) => {
    throw usageError(`cannot save the signing key to ${saveKey}: ${errorChain(error)}`)
  })
}
