/** Small metric charts on a shared time axis, with event markers. */
import type { Event, ReadingSeries } from '@keelson/shared/model'
import { getResourceReadings } from '@keelson/shared/web'
import { useEffect, useRef, useState } from 'preact/hooks'
import { QueryView, Section } from '../components/index.ts'
import { useEvents, useQuery } from '../data/index.ts'
import { clock, formatDateTime, humanizeName } from '../format.ts'
import { currentRoute, setQuery } from '../route.ts'
import { type ChartDefinition, type ChartSubject, selectCharts } from './chart-definitions.ts'
import type { Plot } from './plot.ts'

interface Period {
  readonly word: string
  readonly title: string
  readonly seconds: number
}

const HOUR: Period = { word: 'hour', title: 'Hour', seconds: 3_600 }
const PERIODS: readonly Period[] = [
  HOUR,
  { word: 'day', title: 'Day', seconds: 24 * 3_600 },
  { word: 'week', title: 'Week', seconds: 7 * 24 * 3_600 },
  { word: '5-weeks', title: '5 weeks', seconds: 35 * 24 * 3_600 },
]

const MOST_EVENTS = 100

/**
 * Charts of what was measured, over the period that the address names, and events of the same
 * things.
 */
export function Charts({ of: subjects }: { readonly of: readonly ChartSubject[] }) {
  const word = currentRoute().query.get('period')
  const period = PERIODS.find((one) => one.word === word) ?? HOUR
  const names = subjects.map(({ kind, name }) => `${kind}/${name}`)
  const events = useEvents(MOST_EVENTS, ...names)
  return (
    <Section
      title="Metrics"
      aside={
        // biome-ignore lint/a11y/useSemanticElements: a fieldset is for what is sent
        <span class="switch" role="group" aria-label="Period">
          {PERIODS.map((one) => (
            <button
              key={one.word}
              type="button"
              aria-pressed={one === period}
              onClick={() => setQuery({ period: one === HOUR ? undefined : one.word })}
            >
              {one.title}
            </button>
          ))}
        </span>
      }
    >
      <div class="charts">
        {subjects.map((subject, index) => (
          <Metrics key={names[index]} of={subject} events={events} period={period} />
        ))}
      </div>
    </Section>
  )
}

interface MetricsProps {
  readonly of: ChartSubject
  readonly period: Period
  readonly events: readonly Event[]
}

function Metrics({ events, of: subject, period }: MetricsProps) {
  const question = { kind: subject.kind, name: subject.name, periodSeconds: period.seconds }
  const everyMs = period === HOUR ? 30_000 : 300_000
  const answer = useQuery(getResourceReadings, question, { everyMs })
  return (
    <QueryView of={answer}>
      {({ intervalSeconds, series }) => (
        <Drawn
          events={events}
          series={series}
          subject={subject}
          intervalMs={intervalSeconds * 1_000}
          periodMs={period.seconds * 1_000}
          until={answer.at}
        />
      )}
    </QueryView>
  )
}

interface DrawnProps {
  readonly subject: ChartSubject
  readonly series: readonly ReadingSeries[]
  readonly events: readonly Event[]
  readonly intervalMs: number
  readonly periodMs: number
  readonly until: number
}

function Drawn({ events, intervalMs, periodMs, series, subject, until }: DrawnProps) {
  const measured = selectCharts(subject, series)
  if (measured.length === 0) return <p class="dim">No metrics for this period.</p>

  const [from, to] = [until - periodMs, until]
  const inside = events.filter(({ time }) => time >= from)
  return (
    <>
      {measured.map((one) => (
        <Chart
          key={one.title}
          of={one}
          events={inside}
          from={from}
          intervalMs={intervalMs}
          to={to}
        />
      ))}
    </>
  )
}

interface ChartProps {
  readonly of: ChartDefinition
  readonly events: readonly Event[]
  readonly from: number
  readonly to: number
  readonly intervalMs: number
}

function Chart({ events, from, intervalMs, of, to }: ChartProps) {
  const place = useRef<HTMLDivElement>(null)
  const plot = useRef<Plot>(undefined)

  /** The coordinator was upgraded under the page and has other files now. */
  const [isLost, setLost] = useState(false)

  /** What the pointer is on. */
  const [pointed, setPointed] = useState<number>()
  const data = { ...of, events, from, intervalMs, to }
  const newest = useRef(data)
  newest.current = data
  useEffect(() => {
    let isOver = false
    // The plotting code loads only when a chart is shown.
    import('./plot.ts').then(
      ({ createPlot }) => {
        if (isOver || !place.current) return

        plot.current = createPlot(place.current, setPointed)
        plot.current.draw(newest.current)
      },
      () => setLost(true),
    )

    return () => {
      isOver = true
      plot.current?.remove()
    }
  }, [])
  useEffect(() => plot.current?.draw(data), [of.points, events, from, to])

  const { title, write } = of
  const last = of.points.at(-1)
  const shown = pointed === undefined ? last : nearest(of.points, pointed, intervalMs)
  const event = pointed === undefined ? undefined : nearest(events, pointed, 2 * intervalMs)
  const time = to - from > 86_400_000 ? formatDateTime : clock
  const values = of.points.map(({ value }) => value)
  const label = `${title}: ${write(Math.min(...values))} to ${write(Math.max(...values))}, last ${last ? write(last.value) : '–'}`
  return (
    <figure class="chart">
      <figcaption>
        <span>{title}</span>
        <b>{shown ? write(shown.value) : '–'}</b>
        {pointed !== undefined && <span class="faint">{time(pointed)}</span>}
        {event && <span class="dim event">{humanizeName(event.reason)}</span>}
      </figcaption>
      <div ref={place} role="img" aria-label={label}>
        {isLost && 'Reload the page to show this chart.'}
      </div>
    </figure>
  )
}

/** The one closest to a time, if it is close. */
function nearest<Timed extends { readonly time: number }>(
  all: readonly Timed[],
  time: number,
  withinMs: number,
): Timed | undefined {
  const distance = (one: Timed) => Math.abs(one.time - time)
  const [first] = all.toSorted((a, b) => distance(a) - distance(b))
  return first && distance(first) <= withinMs ? first : undefined
}
