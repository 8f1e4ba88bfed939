/** Posts a notification to a webhook, signed as the Standard Webhooks specification defines. */
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import http, { type IncomingMessage } from 'node:http'
import https from 'node:https'
import { createHttpAgent } from '@keelson/shared/download'
import type { NotificationFormat } from '@keelson/shared/model'
import type { DeliveryResult } from '../../kinds/index.ts'
import { discordRequests, ntfyRequests, slackRequests, teamsRequests } from './chat.ts'
import type { Delivery, WebhookRequest } from './delivery.ts'
import { formatPayload } from './format.ts'
import { pagerDutyRequests } from './pagerduty.ts'
import { readRefusal } from './refusal.ts'

const FORMATS: Readonly<Record<NotificationFormat, (delivery: Delivery) => WebhookRequest[]>> = {
  Generic: ({ clusterId, message }) => [{ body: formatPayload(message, clusterId) }],
  Slack: slackRequests,
  Discord: discordRequests,
  Teams: teamsRequests,
  Ntfy: ntfyRequests,
  Pagerduty: pagerDutyRequests,
}

/** Each request of the message must get a 2xx status. Redirects are not followed. */
export async function sendWebhook(
  delivery: Delivery,
  signal: AbortSignal,
): Promise<DeliveryResult> {
  const { format = 'Generic' } = delivery.spec

  for (const request of FORMATS[format](delivery)) {
    const response = await post(delivery, request, signal)
    const { statusCode = 0 } = response
    if (statusCode >= 200 && statusCode < 300) {
      response.destroy()
      continue
    }

    const refusal = await readRefusal(response, delivery.secrets)
    if (format !== 'Generic' || statusCode !== 400) return refusal
    return { ...refusal, error: `${refusal.error}; for a chat or paging service, set --format` }
  }

  return { isDelivered: true, error: '' }
}

async function post(
  { message, secrets, spec }: Delivery,
  { body, headers: ownHeaders, query }: WebhookRequest,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const url = new URL(spec.url)
  let path = secrets.secretPath || url.pathname + url.search
  if (query) path += (path.includes('?') ? '&' : '?') + query

  const timestamp = Math.floor(Date.now() / 1_000)
  const headers: Record<string, string> = {
    'content-type': 'application/json',
    'user-agent': 'keelson-coordinator',
    'webhook-id': message.id,
    'webhook-timestamp': String(timestamp),
    ...ownHeaders,
  }
  if (secrets.signingKey) {
    headers['webhook-signature'] = sign(secrets.signingKey, `${message.id}.${timestamp}.${body}`)
  }

  const request = (url.protocol === 'https:' ? https : http).request(url, {
    method: 'POST',
    path,
    agent: createHttpAgent(url),
    headers,
    signal,
  })

  // An error after the response has no other listener.
  request.on('error', () => undefined).end(body)

  const [response] = (await once(request, 'response', { signal })) as [IncomingMessage]
  return response
}

function sign(signingKey: string, content: string): string {
  const key = Buffer.from(signingKey.replace('whsec_', ''), 'base64')
  return `v1,${createHmac('sha256', key).update(content).digest('base64')}`
}
