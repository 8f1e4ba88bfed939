/** Each format as a receiver on loopback gets it. The limits are the published ones. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import type { Finding, NotificationFormat, NotificationTargetSpec } from '@keelson/shared/model'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import type { ClusterChanges, DeliveryResult, NotificationSecrets } from '../../kinds/index.ts'
import { greetingName } from './email.ts'
import { sendNotification } from './send.ts'

const MARKUP = '<!channel> <@U1> @everyone ``` [a](b) *c* & {{DATE(2020-01-01T00:00:00Z)}} ü😀'
const SECRETS = {
  secretPath: '/hooks/hunter2?sig=abc%2Ddef',
  routingKey: 'R0UT1NG',
  accessToken: 'tk_123',
}

const NO_CHANGES = { opened: [], ongoing: [], resolved: [], events: [], omittedEvents: 0 }

let posts: { request: IncomingMessage; body: string }[]
let respond: (response: ServerResponse) => void

const server = createServer(async (request, response) => {
  posts.push({ request, body: await text(request) })
  respond(response)
})

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening')
})
beforeEach(() => {
  posts = []
  respond = (response) => response.end()
})
afterAll(() => server[Symbol.asyncDispose]())

function problem(reason: string, more: Partial<Finding> = {}): Finding {
  return {
    reason,
    urgency: 'Now',
    summary: MARKUP,
    effect: '',
    command: '',
    subjects: [],
    count: 1,
    ...more,
  }
}

/** Without changes, sends a test message. */
function send(
  format: NotificationFormat,
  changes?: Partial<ClusterChanges>,
  secrets: NotificationSecrets = SECRETS,
): Promise<DeliveryResult> {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const spec = { url, format } as NotificationTargetSpec
  const message = changes
    ? { id: 'm', time: 0, type: 'cluster.changed' as const, changes: { ...NO_CHANGES, ...changes } }
    : { id: 'm', time: 0, type: 'cluster.test' as const }

  return sendNotification({ spec, secrets, clusterId: 'c', message }, new AbortController().signal)
}

describe.each([1, 500])('a notification about %d problems whose text contains markup', (count) => {
  async function receive(format: NotificationFormat): Promise<(typeof posts)[number]> {
    const opened = Array.from({ length: count }, (_, index) => problem(`R${index}`))
    expect(await send(format, { opened })).toEqual({ isDelivered: true, error: '' })
    expect(posts).toHaveLength(1)

    const { body, request } = posts[0]!
    expect(body).toContain('ü😀')
    expect(body.includes('For the rest, run')).toBe(count > 1)
    expect(request.headers.authorization).toBe(format === 'Ntfy' ? 'Bearer tk_123' : undefined)
    return { body, request }
  }

  it('is sent to Slack as escaped plain text', async () => {
    const { body } = await receive('Slack')
    const payload = JSON.parse(body)

    expect(body).not.toMatch(/[<>]|&(?!amp;|lt;|gt;)/)
    expect(payload).toMatchObject({
      text: expect.stringContaining('&lt;!channel&gt;'),
      mrkdwn: false,
      blocks: [{ type: 'section', text: { type: 'plain_text', emoji: false } }],
    })
    expect(payload.blocks[0].text.text.length).toBeLessThanOrEqual(3_000)
  })

  it('is sent to Discord as one code block that triggers no mentions', async () => {
    const { body, request } = await receive('Discord')
    const payload = JSON.parse(body)

    expect(request.url).toBe(`${SECRETS.secretPath}&wait=true`)
    expect(payload.content).toMatch(/^```\n[^`]{1,1992}\n```$/)
    expect(payload.allowed_mentions).toEqual({ parse: [] })
  })

  it('is sent to Teams as a card with plain text elements', async () => {
    const { body } = await receive('Teams')
    const types = new Set(body.match(/(?<="type":")\w+/g))

    expect([...types]).toEqual(['message', 'AdaptiveCard', 'RichTextBlock', 'TextRun'])
    expect(body).not.toContain('{{')
    expect(Buffer.byteLength(body)).toBeLessThan(28_000)
  })

  it('is sent to ntfy as unchanged text', async () => {
    const { body, request } = await receive('Ntfy')
    const [, title] = /^=\?UTF-8\?B\?(.*)\?=$/.exec(String(request.headers['x-title']))!

    expect(Buffer.from(title!, 'base64').toString()).toContain(MARKUP)
    expect(request.headers).toMatchObject({ 'x-markdown': 'no', 'x-priority': 'high' })
    expect(body).toContain(MARKUP)
    expect(Buffer.byteLength(body)).toBeLessThan(4_096)
  })
})

describe('the PagerDuty notifier', () => {
  /** The keys of the alerts that all events so far leave open. */
  function openAlerts(): string[] {
    const open = new Set<string>()
    for (const event of posts.map(({ body }) => JSON.parse(body))) {
      expect(event.routing_key).toBe(SECRETS.routingKey)
      open[event.event_action === 'trigger' ? 'add' : 'delete'](event.dedup_key)
    }

    return [...open].map((key) => key.replace('keelson/c/', ''))
  }

  it('opens one alert for each root cause, and resolves the alert when that problem ends', async () => {
    const [offline, degraded] = [problem('Offline'), problem('Degraded', { urgency: 'Soon' })]
    await send('Pagerduty', { opened: [offline, { ...degraded, causedBy: 'Offline' }] })
    expect(openAlerts()).toEqual(['Offline/critical'])

    await send('Pagerduty', { resolved: [offline], ongoing: [degraded] })
    expect(openAlerts()).toEqual(['Degraded/warning'])

    await send('Pagerduty', { opened: [problem('Degraded')] })
    expect(openAlerts()).toContain('Degraded/critical')

    await send('Pagerduty', { resolved: [problem('Degraded')] })
    expect(openAlerts()).toEqual([])
  })

  it('opens no duplicate alert when it retries a partly delivered notification', async () => {
    const event = {
      reason: 'Failover',
      subject: 'vm/web',
      message: '',
      actor: '',
      time: 0,
      sequence: 1,
    }

    const changes = {
      opened: [problem('Offline')],
      events: [{ ...event, type: 'Warning' as const }],
    }

    respond = (response) => response.writeHead(posts.length === 2 ? 500 : 202).end()

    expect((await send('Pagerduty', changes)).isDelivered).toBe(false)
    expect((await send('Pagerduty', changes)).isDelivered).toBe(true)
    expect(openAlerts()).toEqual(['Offline/critical', 'm'])
  })

  it('requires a routing key, and resolves the alert that a test notification opens', async () => {
    expect((await send('Pagerduty', undefined, {})).error).toContain('--routing-key-file')
    await send('Pagerduty')

    expect(posts).toHaveLength(2)
    expect(openAlerts()).toEqual([])
  })
})

it.each([
  ['channel_is_archived\r\n', 'channel_is_archived'],
  ['{"message": "Unknown Webhook"}', '{"message": "Unknown Webhook"}'],
  ['<!DOCTYPE html><title>Blocked</title><p>…', 'Blocked'],
  [`no ${SECRETS.secretPath}, hunter2, abc-def, R0UT1NG or tk_123`, 'no ***, ***, ***, *** or ***'],
  ['x'.repeat(2 ** 20), 'x'.repeat(300)],
])(
  "a failed delivery reports the receiver's error with secrets removed (case %#)",
  async (body, shown) => {
    respond = (response) => response.writeHead(410).end(body)
    expect((await send('Slack')).error).toBe(`the webhook responded with 410 Gone: ${shown}`)
  },
)

it('if a webhook rejects the generic payload with HTTP 400, the error suggests the --format option', async () => {
  respond = (response) => response.writeHead(400).end('no_text')
  expect((await send('Generic')).error).toMatch(/no_text; .* --format$/)
})

it.each([
  ['30', 30_000],
  ['0.25', 250],
  ['Wed, 01 Jan 2020 00:02:00 GMT', 120_000],
  ['Tue, 31 Dec 2019 00:00:00 GMT', undefined],
  ['-1', undefined],
  ['soon', undefined],
])(
  'the header "Retry-After: %s" sets the retry delay only if it is a valid duration or a future date',
  async (value, delayMs) => {
    const headers = { date: 'Wed, 01 Jan 2020 00:00:00 GMT', 'retry-after': value }
    respond = (response) => response.writeHead(429, headers).end()
    expect((await send('Discord')).retryAfterMs).toBe(delayMs)
  },
)

it.each([
  ['n1.example.org', 'n1.example.org'],
  ['n1', 'example.com'],
  ['localhost.localdomain', 'example.com'],
  ['192.0.2.1', 'example.com'],
])(
  'a coordinator with the hostname %s identifies itself to an SMTP server as %s',
  (hostname, name) => {
    expect(greetingName(hostname, 'keelson@example.com')).toBe(name)
  },
)
