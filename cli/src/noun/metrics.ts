/**
 * The generic `metrics` subcommand: prints a resource's metrics history, one sparkline per metric.
 */
import {
  GetReadingsResponse,
  type ReadingSeries,
  ResourceServiceService,
} from '@keelson/shared/api'
import { type Column, duration, renderTable, size, timestamp } from '../output/index.ts'
import {
  argument,
  defineGroup,
  defineVerb,
  durationMs,
  type Session,
  text,
  type Verb,
  type VerbGroup,
} from '../verb/index.ts'
import { withArticle } from './article.ts'

const HOUR_MS = 3_600_000
/** Longest line: a day by the quarter of an hour. */
const MOST_BARS = 96

interface Measured {
  readonly example: string
  readonly kind: { readonly singular: string }
}

/** `metrics`, for kinds that have them. */
export function metricsVerbs(definition: Measured, ...others: readonly Verb[]): VerbGroup {
  return defineGroup('metrics', 'show usage and performance', [showVerb(definition), ...others])
}

function showVerb({ example, kind: { singular: noun } }: Measured): Verb {
  return defineVerb({
    name: 'show',
    summary: `show the metrics history of ${withArticle(noun)}, up to five weeks back`,
    description:
      'A dot marks missing data. The resolution is one minute for the last hour, 15 minutes ' +
      'for the last week, and two hours for five weeks.',
    args: { name: argument(`name of the ${noun}`, noun) },
    flags: {
      since: durationMs('time range to show (default: 1h)'),
      filter: text('text', 'only metrics whose name contains this text'),
    },
    examples: [`${noun} metrics show ${example}`, `${noun} metrics show ${example} --since 7d`],
    async run({ args: { name }, flags: { filter = '', since = HOUR_MS }, session }) {
      const client = await session.client()
      const query = { kind: noun, name, nameFilter: filter, periodSeconds: toPeriodSeconds(since) }
      const answer = await client.call(ResourceServiceService.getResourceReadings, query)
      await printMetrics(session, answer, since)
    },
  })
}

/** A period as requests have it. */
export const toPeriodSeconds = (periodMs: number): number => Math.ceil(periodMs / 1_000)

/** Prints the metrics of the last `periodMs`. */
export async function printMetrics(
  session: Session,
  response: GetReadingsResponse,
  periodMs: number,
): Promise<void> {
  const { intervalSeconds, series } = response
  const end = Math.floor(session.terminal.clock.now() / 1_000 / intervalSeconds)
  const slots = Math.ceil(periodMs / 1_000 / intervalSeconds)

  const line = ({ points }: ReadingSeries) => {
    const values = new Map(
      points.map(({ time, value }) => [Number(time) / 1_000 / intervalSeconds, value]),
    )

    const all = Array.from({ length: slots }, (_, n) => values.get(end - slots + 1 + n))
    return sparkline(highest(all, Math.ceil(slots / MOST_BARS)))
  }

  const columns: Column<ReadingSeries>[] = [
    { title: 'READING', cell: ({ name }) => name },
    ...(['LAST', 'LEAST', 'MOST'] as const).map((title) => ({
      title,
      cell: (one: ReadingSeries) => figure(one, title),
      right: true,
    })),
    { title: `LAST ${duration(periodMs).toUpperCase()}`, cell: line },
  ]

  await session.print({
    json: GetReadingsResponse.toJSON(response),
    names: series.map(({ name }) => name),
    human: (style) =>
      series.length === 0 ? 'no metrics yet\n' : renderTable(columns, series, style),
  })
}

/** The highest of so many values each. */
function highest(values: readonly (number | undefined)[], each: number) {
  return Array.from({ length: Math.ceil(values.length / each) }, (_, n) => {
    const known = values.slice(n * each, (n + 1) * each).filter((value) => value !== undefined)
    return known.length > 0 ? Math.max(...known) : undefined
  })
}

function figure({ name, points }: ReadingSeries, which: 'LAST' | 'LEAST' | 'MOST'): string {
  const values = points.map(({ value }) => value)
  const value =
    which === 'LAST' ? values.at(-1) : Math[which === 'LEAST' ? 'min' : 'max'](...values)
  if (value === undefined) return ''
  if (name.endsWith('Bytes')) return size(value)
  if (name.endsWith('BytesPerSecond')) return `${size(value)}/s`
  if (name.endsWith('Seconds')) return duration(value * 1_000)
  if (name.endsWith('At')) return timestamp(new Date(value))
  return String(Number(value.toPrecision(4)))
}

const BARS = '▁▂▃▄▅▆▇█'

/** "▁▃█·▂": each value between the least and the most; a dot where there is none. */
export function sparkline(values: readonly (number | undefined)[]): string {
  const known = values.filter((value) => value !== undefined)
  const [least, most] = [Math.min(...known), Math.max(...known)]
  const bar = (value: number) =>
    most === least ? 0 : Math.round(((value - least) / (most - least)) * (BARS.length - 1))

  return values.map((value) => (value === undefined ? '·' : BARS[bar(value)])).join('')
}
