/**
 * Formats a notification for Slack, Discord, Teams and ntfy. Pure.
 *
 * Tenants and nodes supply some of the text, so all of it goes where the service parses no markup.
 * It is cut to the service's limit, because a refused message would block the queue.
 */
// biome-ignore-all lint/style/useNamingConvention: the services' field names.
import type { Delivery, WebhookRequest } from './delivery.ts'
import { formatDetails, formatText, formatTitle, truncate } from './format.ts'

const SLACK_TEXT_LIMIT = 3_000
const DISCORD_CONTENT_LIMIT = 2_000
const DISCORD_SUPPRESS_EMBEDS = 1 << 2
/** With the JSON around each line, this stays below the 28 KB of a Teams message. */
const TEAMS_TEXT_LIMIT = 3_000
/** ntfy turns a longer message into an attachment. */
const NTFY_MESSAGE_LIMIT = 4_095

/** For an incoming webhook. */
export function slackRequests({ clusterId, message }: Delivery): WebhookRequest[] {
  const text = truncate(escapeSlack(formatText(message, clusterId)), SLACK_TEXT_LIMIT)
  const payload = {
    // With blocks, this appears only in push notifications.
    text: escapeSlack(formatTitle(message, clusterId)),
    mrkdwn: false,
    unfurl_links: false,
    unfurl_media: false,
    blocks: [{ type: 'section', text: { type: 'plain_text', text, emoji: false } }],
  }

  return [{ body: JSON.stringify(payload) }]
}

/** Slack writes mentions and links in angle brackets. */
function escapeSlack(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
}

/** Discord has no plain text other than a code block, in which a backtick cannot be escaped. */
export function discordRequests({ clusterId, message }: Delivery): WebhookRequest[] {
  const [opening, closing] = ['```\n', '\n```']
  const text = formatText(message, clusterId).trimEnd().replaceAll('`', "'")
  const limit = DISCORD_CONTENT_LIMIT - opening.length - closing.length
  const payload = {
    content: opening + truncate(text, limit) + closing,
    allowed_mentions: { parse: [] },
    flags: DISCORD_SUPPRESS_EMBEDS,
  }

  // Otherwise Discord responds before it has saved the message.
  return [{ body: JSON.stringify(payload), query: 'wait=true' }]
}

/** An Adaptive Card. */
export function teamsRequests({ clusterId, message }: Delivery): WebhookRequest[] {
  const paragraphs = truncate(formatDetails(message, clusterId), TEAMS_TEXT_LIMIT).split('\n\n')
  const lines = paragraphs.flatMap((paragraph) =>
    paragraph
      .split('\n')
      .map((line, index) => ({ ...cardLine(line), spacing: index === 0 ? 'default' : 'none' })),
  )

  const content = {
    type: 'AdaptiveCard',
    version: '1.2',
    body: [cardLine(formatTitle(message, clusterId), 'bolder'), ...lines],
  }

  const attachments = [{ contentType: 'application/vnd.microsoft.card.adaptive', content }]
  return [{ body: JSON.stringify({ type: 'message', attachments }) }]
}

/** Unlike a TextBlock, a TextRun has no Markdown. It does expand macros such as {{DATE(…)}}. */
function cardLine(line: string, weight?: 'bolder'): object {
  const text = line.replace(/\{(?=\{)/g, '{ ')
  return { type: 'RichTextBlock', inlines: [{ type: 'TextRun', text, weight }] }
}

/** For a topic's URL. */
export function ntfyRequests({ clusterId, message, secrets }: Delivery): WebhookRequest[] {
  const title = Buffer.from(formatTitle(message, clusterId)).toString('base64')
  const headers: Record<string, string> = {
    'content-type': 'text/plain; charset=utf-8',
    'x-title': `=?UTF-8?B?${title}?=`,
    // This overrides the URL's query. X-Template cannot: any value, even "no", turns templates on.
    'x-markdown': 'no',
  }

  if (message.changes?.opened.some(({ urgency }) => urgency === 'Now')) {
    headers['x-priority'] = 'high'
  }

  if (secrets.accessToken) headers.authorization = `Bearer ${secrets.accessToken}`

  return [{ body: truncate(formatDetails(message, clusterId), NTFY_MESSAGE_LIMIT), headers }]
}
