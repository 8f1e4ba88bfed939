/**
 * The last day of node metrics, in memory. Each metric has a fixed slot per interval, which keeps
 * the last value received in it, so memory use is bounded. A metric that has never changed, like
 * most error counters, needs no slots.
 */
import { eachMetric, type HardwareReadings } from '@keelson/shared/model'

/** The length and resolution of a period. */
export interface MetricsPeriod {
  readonly intervalMs: number
  readonly slots: number
}

/** The shorter one first. */
export const METRICS_PERIODS: readonly MetricsPeriod[] = [
  { intervalMs: 60_000, slots: 60 },
  { intervalMs: 15 * 60_000, slots: 96 },
]

/** Maximum series per node; further ones are dropped. */
const MOST_SERIES = 384

/** One metric over time, oldest value first. */
export interface MetricSeries {
  readonly name: string
  readonly points: readonly { readonly at: number; readonly value: number }[]
}

/** The in-memory metrics history. */
export interface RecentMetrics {
  /**
   * Skips VM metrics, which have their own history, and ports, which would crowd out everything
   * else.
   */
  add(node: string, at: number, metrics: HardwareReadings): void
  /** All series of a node, sorted by name, for the period that ends at `now`. */
  read(node: string, now: number, period: MetricsPeriod): readonly MetricSeries[]
  forget(node: string): void
}

/** The first row of each period's slots in a node's table, and the total row count. */
const FIRST_ROWS = METRICS_PERIODS.map((_, period) => sumOfSlots(METRICS_PERIODS.slice(0, period)))
const ROWS = sumOfSlots(METRICS_PERIODS)

function sumOfSlots(periods: readonly MetricsPeriod[]): number {
  return periods.reduce((sum, { slots }) => sum + slots, 0)
}

/**
 * Metrics with the same value in every report of their node, by name, with the number of the first
 * finest-grained interval that has the value.
 */
type Steady = Map<string, readonly [value: number, since: number]>

/** One table, since an array for each reading would take twice as much as its numbers. */
interface NodeLog {
  /** As JSON: it is read once a minute, and as objects it takes four times as much. */
  steady: string
  /** Of each other reading, by its name. */
  readonly columns: Map<string, number>
  /** Number of the interval that each row is of; 0 for one that was never used. */
  readonly intervals: Int32Array
  /** Row after row; NaN where no value came. */
  values: Float32Array
  /** When its latest metrics arrived, in epoch milliseconds. */
  at: number
  /** These, until they are in the table: of those within one interval only the last get there. */
  newest: HardwareReadings | undefined
}

/** Values of each reading by their time, as series in order of name. */
export function toMetricSeries(
  metrics: ReadonlyMap<string, ReadonlyMap<number, number>>,
): readonly MetricSeries[] {
  return [...metrics]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, points]) => ({
      name,
      points: [...points].toSorted(([a], [b]) => a - b).map(([at, value]) => ({ at, value })),
    }))
}

/** An empty log. */
export function createRecentMetrics(): RecentMetrics {
  const nodes = new Map<string, NodeLog>()
  return {
    add(node, at, { machines: _vms, ports: _ports, ...metrics }) {
      const known = nodes.get(node)
      // The clock may have been set back: what is newer than now would never go.
      const isSetBack = intervalOf(at, 0) < intervalOf(known?.at ?? 0, 0)
      const host = known && !isSetBack ? known : newNode()
      nodes.set(node, host)
      if (intervalOf(at, 0) !== intervalOf(host.at, 0)) enterNewest(host)

      if (intervalOf(at, -1) !== intervalOf(host.at, -1)) {
        rearrange(host, new Map(), namesLeft(host, at))
      }

      host.at = at
      host.newest = metrics
    },
    read(node, now, period) {
      const host = nodes.get(node)
      if (!host) return []

      enterNewest(host)

      const rows = rowsOf(host, METRICS_PERIODS.indexOf(period), Math.max(now, host.at))
      const steady = steadyOf(host)
      return [...steady.keys(), ...host.columns.keys()]
        .map((name) => {
          const points = rows.map((row) => ({
            at: host.intervals[row]! * period.intervalMs,
            value: valueAt(host, steady, name, row),
          }))

          return { name, points: points.filter(({ value }) => !Number.isNaN(value)) }
        })
        .filter(({ points }) => points.length > 0)
        .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    },
    forget: (node) => void nodes.delete(node),
  }
}

function newNode(): NodeLog {
  const [intervals, values] = [new Int32Array(ROWS), new Float32Array(0)]
  return { steady: '[]', columns: new Map(), intervals, values, at: 0, newest: undefined }
}

const steadyOf = (node: NodeLog): Steady => new Map(JSON.parse(node.steady))

function enterNewest(node: NodeLog): void {
  const { at, columns, newest } = node
  if (!newest) return

  node.newest = undefined

  const steady = steadyOf(node)
  const read = new Map<string, number>()
  eachMetric(newest, (name, value) => read.set(name, Math.fround(value)))

  const changed = [...steady.keys()].filter((name) => read.get(name) !== steady.get(name)![0])
  rearrange(node, steady, [...columns.keys(), ...changed])

  const kept = steady.size
  const hasRoom = () => steady.size + columns.size < MOST_SERIES
  const rows = METRICS_PERIODS.map((_, period) => rowFor(node, period, intervalOf(at, period)))
  for (const [name, value] of read) {
    const column = columns.get(name)
    if (column !== undefined) {
      for (const row of rows) node.values[row * columns.size + column] = value
    } else if (!steady.has(name) && hasRoom() && Number.isFinite(value)) {
      steady.set(name, [value, intervalOf(at, 0)])
    }
  }

  if (changed.length > 0 || steady.size > kept) node.steady = JSON.stringify([...steady])
}

/** NaN where no value came. */
function valueAt(node: NodeLog, steady: Steady, name: string, row: number): number {
  const { columns, intervals, values } = node
  const known = steady.get(name)
  if (!known) return values[row * columns.size + columns.get(name)!]!

  const [value, since] = known
  const period = FIRST_ROWS.findLastIndex((first) => first <= row)
  const first = intervalOf(since * METRICS_PERIODS[0]!.intervalMs, period)
  return intervals[row]! >= first ? value : Number.NaN
}

function intervalOf(at: number, period: number): number {
  return Math.floor(at / METRICS_PERIODS.at(period)!.intervalMs)
}

function rowOf(period: number, interval: number): number {
  return FIRST_ROWS[period]! + (interval % METRICS_PERIODS[period]!.slots)
}

/** The row of an interval; what it had of an earlier one is gone. */
function rowFor({ columns, intervals, values }: NodeLog, period: number, interval: number): number {
  const row = rowOf(period, interval)
  if (intervals[row] !== interval) {
    values.fill(Number.NaN, row * columns.size, (row + 1) * columns.size)
  }

  intervals[row] = interval
  return row
}

/** The rows that a period has from `now` back, the oldest first. */
function rowsOf({ intervals }: NodeLog, period: number, now: number): readonly number[] {
  const { slots } = METRICS_PERIODS[period]!
  const first = intervalOf(now, period) - slots + 1
  return Array.from({ length: slots }, (_, index) => first + index)
    .filter((interval) => interval > 0 && intervals[rowOf(period, interval)] === interval)
    .map((interval) => rowOf(period, interval))
}

/** Metrics that still have a value in the longest period. */
function namesLeft(node: NodeLog, now: number): readonly string[] {
  const { columns, values } = node
  const rows = rowsOf(node, METRICS_PERIODS.length - 1, now)
  const hasValue = (column: number) =>
    rows.some((row) => !Number.isNaN(values[row * columns.size + column]))

  return [...columns].flatMap(([name, column]) => (hasValue(column) ? name : []))
}

/**
 * Sets a node's columns to these metrics, adding or removing columns as needed. Metrics that gain a
 * column are removed from `steady`.
 */
function rearrange(node: NodeLog, steady: Steady, names: readonly string[]): void {
  const { columns, intervals } = node
  if (names.length === columns.size) return

  const values = new Float32Array(ROWS * names.length)
  for (const [row, interval] of intervals.entries()) {
    if (interval > 0) {
      for (const [column, name] of names.entries()) {
        values[row * names.length + column] = valueAt(node, steady, name, row)
      }
    }
  }

  node.values = values
  columns.clear()

  for (const [column, name] of names.entries()) {
    columns.set(name, column)
    steady.delete(name)
  }
}
