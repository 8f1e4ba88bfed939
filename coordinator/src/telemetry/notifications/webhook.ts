/** Posts a notification to a webhook, signed as the Standard Webhooks specification defines. */
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import http, { type IncomingMessage } from 'node:http'
import https from 'node:https'
import { createHttpAgent } from '@keelson/shared/download'
import type { DeliveryResult } from '../../kinds/index.ts'
import type { Delivery } from './delivery.ts'
import { formatPayload } from './format.ts'

/** Any 2xx status is a delivery. Redirects are not followed, and the response body is not read. */
export async function sendWebhook(
  { clusterId, message, secrets, spec }: Delivery,
  signal: AbortSignal,
): Promise<DeliveryResult> {
  const url = new URL(spec.url)
  const body = formatPayload(message, clusterId)
  const timestamp = Math.floor(Date.now() / 1_000)
  const headers: Record<string, string> = {
    'content-type': 'application/json',
    'user-agent': 'keelson-coordinator',
    'webhook-id': message.id,
    'webhook-timestamp': String(timestamp),
  }
  if (secrets.signingKey)
    headers['webhook-signature'] = sign(secrets.signingKey, `${message.id}.${timestamp}.${body}`)
  const request = (url.protocol === 'https:' ? https : http).request(url, {
    method: 'POST',
    path: secrets.secretPath || url.pathname + url.search,
    agent: createHttpAgent(url),
    headers,
    signal,
  })
  // An error after the response has no other listener.
  request.on('error', () => undefined).end(body)
  const [response] = (await once(request, 'response', { signal })) as [IncomingMessage]
  response.destroy()
  const { statusCode = 0 } = response
  if (statusCode >= 200 && statusCode < 300) return { isDelivered: true, error: '' }
  const error = `the webhook responded with ${statusCode} ${http.STATUS_CODES[statusCode] ?? ''}`
  return { isDelivered: false, error: error.trim() }
}

function sign(signingKey: string, content: string): string {
  const key = Buffer.from(signingKey.replace('whsec_', ''), 'base64')
  return `v1,${createHmac('sha256', key).update(content).digest('base64')}`
}
