/** Draws a time series as a line chart with uPlot. Loaded only on pages with a chart. */
import type { Event, ReadingPoint } from '@keelson/shared/model'
import uPlot from 'uplot'
import { clock, formatDateTime } from '../format.ts'

/** What is drawn: a time without a value stays empty. */
export interface PlotData {
  readonly points: readonly ReadingPoint[]
  readonly events: readonly Event[]
  readonly from: number
  readonly to: number
  readonly intervalMs: number
  readonly fromZero: boolean
  readonly isBinary?: boolean
  readonly write: (value: number) => string
}

/** A chart in its place. */
export interface Plot {
  draw(data: PlotData): void
  remove(): void
}

const HEIGHT = 112
/** The possible distances between the ticks of the value axis. */
const BINARY_STEPS = Array.from({ length: 53 }, (_, power) => 2 ** power)
const DECIMAL_STEPS = Array.from({ length: 12 }, (_, index) => index - 3).flatMap((power) =>
  [1, 2, 5].map((digit) => Number(`${digit}e${power}`)),
)

const DAY_MS = 86_400_000
/** Charts with the same key show the same time under the pointer. */
const TOGETHER = 'page'

/** Draws into `place`, in its text colour; `onPoint` hears of the time under the pointer. */
export function createPlot(place: HTMLElement, onPoint: (time: number | undefined) => void): Plot {
  let data: PlotData | undefined
  const style = () => getComputedStyle(place)
  const axis = {
    stroke: () => style().outlineColor,
    grid: { stroke: () => style().borderColor, width: 1 },
    ticks: { show: false },
    font: `11px ${style().fontFamily}`,
  }

  const write = (time: number) =>
    data && data.to - data.from > DAY_MS
      ? formatDateTime(time * 1_000).slice(5, 10)
      : clock(time * 1_000).slice(0, 5)

  const plot = new uPlot(
    {
      width: place.clientWidth,
      height: HEIGHT,
      legend: { show: false },
      cursor: { sync: { key: TOGETHER }, drag: { x: false, y: false }, y: false },
      scales: {
        x: { time: true, range: () => [(data?.from ?? 0) / 1_000, (data?.to ?? 1) / 1_000] },
        y: { range: (_, least, most) => rangeOf(data, least, most) },
      },
      axes: [
        { ...axis, size: 22, space: 56, values: (_, times) => times.map(write) },
        {
          ...axis,
          size: 62,
          space: 24,
          incrs: () => (data?.isBinary ? BINARY_STEPS : DECIMAL_STEPS),
          gap: 4,
          values: (_, values) => withoutRepeats(values.map((value) => data?.write(value) ?? '')),
        },
      ],
      series: [
        {},
        {
          stroke: () => style().color,
          width: 1.5,
          spanGaps: false,
          // A value between two gaps is a point, or it would not be seen.
          points: { size: 4, filter: alone },
        },
      ],
      hooks: {
        draw: [(self) => data && drawEvents(self, data.events, style())],
        setCursor: [
          ({ cursor, posToVal }) =>
            onPoint(
              cursor.left === undefined || cursor.left < 0
                ? undefined
                : posToVal(cursor.left, 'x') * 1_000,
            ),
        ],
      },
    },
    [[], []],
    place,
  )

  const resized = new ResizeObserver(() =>
    plot.setSize({ width: place.clientWidth, height: HEIGHT }),
  )

  resized.observe(place)

  // Colours are read when it is drawn.
  const repaint = () => plot.redraw(false)
  const theme = new MutationObserver(repaint)
  theme.observe(document.documentElement, { attributeFilter: ['data-theme'] })

  const system = matchMedia('(prefers-color-scheme: dark)')
  system.addEventListener('change', repaint)
  return {
    draw(next) {
      data = next
      plot.setData(withGaps(next))
    },
    remove() {
      resized.disconnect()
      theme.disconnect()
      system.removeEventListener('change', repaint)
      plot.destroy()
    },
  }
}

/** A value or nothing for each interval of the period. */
function withGaps({ from, intervalMs, points, to }: PlotData): uPlot.AlignedData {
  const values = new Map(points.map(({ time, value }) => [Math.round(time / intervalMs), value]))
  const [first, last] = [Math.ceil(from / intervalMs), Math.floor(to / intervalMs)]
  const numbers = Array.from({ length: Math.max(0, last - first + 1) }, (_, at) => first + at)
  return [
    numbers.map((number) => (number * intervalMs) / 1_000),
    numbers.map((number) => values.get(number) ?? null),
  ]
}

/** Pads the value range; a flat line is centered. */
function rangeOf(data: PlotData | undefined, least: number, most: number): [number, number] {
  if (least === null || most === null) return [0, 1]
  if (data?.fromZero) return [0, most > 0 ? most * 1.15 : 1]

  const room = Math.max(1, (most - least) * 0.2)
  return [least - room, most + room]
}

const alone: uPlot.Series.Points.Filter = (self, series, _show, gaps) => {
  const values = self.data[series] ?? []
  const isThere = (index: number) => values[index] !== null && values[index] !== undefined
  const found = [...values.keys()].filter(
    (index) => isThere(index) && !isThere(index - 1) && !isThere(index + 1),
  )

  return gaps === null && found.length === 0 ? null : found
}

function drawEvents(
  { bbox, ctx, valToPos }: uPlot,
  events: readonly Event[],
  { borderColor, caretColor }: CSSStyleDeclaration,
): void {
  ctx.save()

  for (const { time, type } of events) {
    const x = Math.round(valToPos(time / 1_000, 'x', true))
    if (x < bbox.left || x > bbox.left + bbox.width) continue

    const [colour, width] = type === 'Warning' ? [caretColor, 2] : [borderColor, 1]
    ctx.fillStyle = colour
    ctx.fillRect(x, bbox.top, width * devicePixelRatio, bbox.height)
  }

  ctx.restore()
}

/** On an idle chart, neighbouring ticks round to the same label, such as "1 B". */
function withoutRepeats(labels: readonly string[]): string[] {
  return labels.map((label, index) => (label === labels[index + 1] ? '' : label))
}
