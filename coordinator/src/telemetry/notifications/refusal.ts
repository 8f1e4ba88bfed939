/** Reads why a webhook has refused a request, and when it wants the next one. */
import { type IncomingHttpHeaders, type IncomingMessage, STATUS_CODES } from 'node:http'
import { unescape as percentDecode } from 'node:querystring'
import type { DeliveryResult, NotificationSecrets } from '../../kinds/index.ts'
import { singleLine } from './format.ts'

const MAX_READ_LENGTH = 16_384
const MAX_SHOWN_LENGTH = 300

/** Consumes the response. */
export async function readRefusal(
  response: IncomingMessage,
  secrets: NotificationSecrets,
): Promise<DeliveryResult> {
  const { headers, statusCode = 0 } = response
  const status = `${statusCode} ${STATUS_CODES[statusCode] ?? ''}`.trim()

  const body = await readStart(response)
  const isPage = /^\s*<(!doctype|html)/i.test(body)
  const text = isPage ? (/<title>([^<]*)/i.exec(body)?.[1] ?? '') : body
  const reason = singleLine(redact(text, secrets)).trim().slice(0, MAX_SHOWN_LENGTH).toWellFormed()

  return {
    isDelivered: false,
    error: `the webhook responded with ${status}${reason && `: ${reason}`}`,
    retryAfterMs: retryAfterMs(headers),
  }
}

async function readStart(response: IncomingMessage): Promise<string> {
  let text = ''
  try {
    for await (const chunk of response.setEncoding('utf8')) {
      text += chunk
      if (text.length >= MAX_READ_LENGTH) break
    }

    return text
  } catch {
    // The status still counts. The text may end inside a secret, which `redact` would miss.
    return ''
  }
}

/** Viewers and other targets see the error, and a receiver may quote any part of the request. */
function redact(text: string, secrets: NotificationSecrets): string {
  const values: string[] = Object.values(secrets).filter((value) => value?.length > 1)
  const spellings = values.flatMap((value) => [value, percentDecode(value)])
  const words = spellings.flatMap((value) => value.match(/[\w-]{6,}/g) ?? [])

  return [...spellings, ...words]
    .sort((a, b) => b.length - a.length)
    .reduce((rest, secret) => rest.replaceAll(secret, '***'), text)
}

/** The header has seconds, or a date by the receiver's clock. */
function retryAfterMs({
  date = '',
  'retry-after': value = '',
}: IncomingHttpHeaders): number | undefined {
  const delayMs = /^[\d.-]+$/.test(value)
    ? Math.ceil(Number(value) * 1_000)
    : Date.parse(value) - (Date.parse(date) || Date.now())

  return delayMs > 0 ? delayMs : undefined
}
