/** Formats a notification as a title, as plain text and as a webhook payload. Pure. */
import {
  type Event,
  type Finding,
  groupByCause,
  plural,
  type RootCause,
} from '@keelson/shared/model'
import type { ClusterChanges, Notification } from '../../kinds/index.ts'
import { type Recovery, recoveryOf, successorOf } from './recoveries.ts'

const MAX_TITLE_LENGTH = 160

const isoTime = (time: number): string => new Date(time).toISOString()
/** Tenants and nodes supply some of the text, which must not start a line of its own. */
export const singleLine = (text: string): string => text.replace(/[\p{Cc}\s]+/gu, ' ')

/** One line that names the cluster and the most important change. */
export function formatTitle({ changes, type }: Notification, clusterId: string): string {
  const fallback = type === 'cluster.test' ? 'Test notification' : 'Heartbeat'
  const [first = fallback, ...others] = changes ? headlines(changes) : []
  const headline = singleLine(first).slice(0, MAX_TITLE_LENGTH).toWellFormed()
  const more = others.length > 0 ? ` (and ${others.length} more)` : ''
  return `[Keelson ${clusterId.slice(0, 8)}] ${headline}${more}`
}

/** The changes as a reader gets them: `resolved` has only the problems that have ended in whole. */
function presented(changes: ClusterChanges): ClusterChanges & { readonly recovered: Recovery[] } {
  const open = [...changes.opened, ...changes.ongoing]
  return {
    ...changes,
    resolved: changes.resolved.filter((former) => !successorOf(former, open)),
    recovered: changes.resolved.flatMap((former) => recoveryOf(former, open) ?? []),
  }
}

function describeRecovery({ remaining, subjects }: Recovery): string {
  if (subjects.length === 0) return `No longer urgent: ${remaining}`
  return `Recovered: ${subjects.join(', ')}; ${remaining}`
}

function headlines(changes: ClusterChanges): string[] {
  const { events, opened, recovered, resolved } = presented(changes)
  return [
    ...groupByCause(opened).map(({ cause }) => cause.summary),
    ...events.map(({ reason, subject }) => `${reason}: ${subject}`),
    ...groupByCause(resolved).map(({ cause }) => `Resolved: ${cause.summary}`),
    ...recovered.map(describeRecovery),
  ]
}

/** The body of an e-mail. */
export function formatText(message: Notification, clusterId: string): string {
  return `${formatTitle(message, clusterId)}\n\n${formatDetails(message, clusterId)}\n`
}

/** The text below the title. */
export function formatDetails(message: Notification, clusterId: string): string {
  const { changes, droppedMessages, time } = message
  const paragraphs = changes ? sections(changes) : []
  if (droppedMessages) {
    paragraphs.push(`${plural(droppedMessages, 'earlier message')} could not be delivered.`)
  }

  return [...paragraphs, `Cluster ${clusterId} at ${isoTime(time)}`].join('\n\n')
}

function sections(changes: ClusterChanges): string[] {
  const { events, omittedEvents, ongoing, opened, recovered, resolved } = presented(changes)
  const improved = recovered.map((recovery) => item(describeRecovery(recovery)))
  const omitted = omittedEvents > 0 ? [item(`and ${omittedEvents} more`)] : []
  return [
    ...section('New problems', groupByCause(opened).map(problemItem)),
    ...section('Events', [...events.map(eventItem), ...omitted]),
    ...section('Resolved', groupByCause(resolved).map(summaryItem)),
    ...section('Improved', improved),
    ...section('Still open', groupByCause(ongoing).map(problemItem)),
  ]
}

function section(heading: string, items: readonly string[]): string[] {
  return items.length > 0 ? [`${heading}:\n${items.join('\n')}`] : []
}

/** A problem with its consequences and remedy, as a list item. */
export function problemItem({ cause, consequences }: RootCause<Finding>): string {
  const { command, count, effect, subjects, summary } = cause
  const names = count > subjects.length ? [...subjects, '…'] : subjects

  return item(
    summary,
    count > 1 ? names.join(', ') : '',
    effect,
    ...consequences.map((one) => [one.summary, one.effect].filter(Boolean).join(': ')),
    command && `Run: ${command}`,
  )
}

function summaryItem({ cause, consequences }: RootCause<Finding>): string {
  return item(cause.summary, ...consequences.map(({ summary }) => summary))
}

/** An event as a list item. */
export function eventItem({ message, reason, subject, time }: Event): string {
  return item(`${isoTime(time)} ${reason}: ${subject}`, message)
}

function item(...lines: string[]): string {
  return `- ${lines.filter(Boolean).map(singleLine).join('\n  ')}`
}

/** The JSON body of a webhook request, in the structure that Standard Webhooks recommends. */
export function formatPayload(message: Notification, clusterId: string): string {
  const { changes, droppedMessages, time, type } = message
  const payload = {
    type,
    timestamp: isoTime(time),
    data: {
      clusterId,
      title: formatTitle(message, clusterId),
      text: formatText(message, clusterId),
      ...(changes && presented(changes)),
      droppedMessages,
    },
  }

  return JSON.stringify(payload, (key, value) =>
    key === 'since' || key === 'time' ? isoTime(value) : value,
  )
}

/** Cuts a text to a size in UTF-8, between lines if possible, and says where to find the rest. */
export function truncate(text: string, maxBytes: number): string {
  if (Buffer.byteLength(text) <= maxBytes) return text

  const ending = '\n… For the rest, run: keelson cluster status'
  const space = new Uint8Array(maxBytes - Buffer.byteLength(ending))
  const { read } = new TextEncoder().encodeInto(text, space)
  const lineEnd = text.lastIndexOf('\n', read)

  return text.slice(0, lineEnd > read / 2 ? lineEnd : read) + ending
}
