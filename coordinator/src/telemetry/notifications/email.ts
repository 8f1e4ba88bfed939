/** Sends a notification as a plain-text e-mail. */
import os from 'node:os'
import { trustedCas } from '@keelson/shared/download'
import type { DeliveryResult } from '../../kinds/index.ts'
import type { Delivery } from './delivery.ts'
import { formatText, formatTitle } from './format.ts'

const SUBMISSION_PORT = 587
const SUBMISSION_TLS_PORT = 465

/** A message that any recipient accepts is delivered, because a retry would duplicate it. */
export async function sendEmail(
  { clusterId, message, secrets, spec }: Delivery,
  signal: AbortSignal,
): Promise<DeliveryResult> {
  const { createTransport } = await import('nodemailer')
  const { hostname, port, protocol } = new URL(spec.url)
  const secure = protocol === 'smtps:'
  const transport = createTransport({
    name: greetingName(os.hostname(), spec.sender),
    host: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port) || (secure ? SUBMISSION_TLS_PORT : SUBMISSION_PORT),
    secure,
    // biome-ignore-start lint/style/useNamingConvention: nodemailer's option names.
    requireTLS: !spec.plaintext,
    ignoreTLS: spec.plaintext,
    // biome-ignore-end lint/style/useNamingConvention: nodemailer's option names.
    tls: { ca: trustedCas() },
    auth: spec.username ? { user: spec.username, pass: secrets.password ?? '' } : undefined,
  })

  const { rejected } = await transport.sendMail({
    from: { name: 'Keelson', address: spec.sender },
    to: [...spec.recipients],
    subject: formatTitle(message, clusterId),
    text: formatText(message, clusterId),
    date: new Date(message.time),
    messageId: `<${message.id}@${spec.sender.split('@')[1]}>`,
    headers: { 'auto-submitted': 'auto-generated' },
    signal,
  })

  const error = rejected.length > 0 ? `the mail server refused ${rejected.join(', ')}` : ''
  return { isDelivered: true, error }
}

/** The name for EHLO. Some relays refuse one that is not a public domain name. */
export function greetingName(hostname: string, sender: string): string {
  const isQualified = /^([a-z\d-]+\.)+[a-z][a-z\d-]*$/i.test(hostname)
  const isLocal = /\.(arpa|home|internal|lan|local|localdomain|localhost)$/i.test(hostname)

  return isQualified && !isLocal ? hostname : sender.split('@')[1]!
}
