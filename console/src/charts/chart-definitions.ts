/** Selects the metrics to chart, with their titles and units. */
import type { ReadingPoint, ReadingSeries } from '@keelson/shared/model'
import { bytes, percent, roundedNumber, watts } from '../format.ts'
import { summedRate } from './rates.ts'

export interface ChartDefinition {
  readonly title: string
  readonly points: readonly ReadingPoint[]
  readonly write: (value: number) => string
  /** Whether zero belongs on the axis. */
  readonly fromZero: boolean
  /** Bytes get ticks at powers of two, which are round in GiB. */
  readonly isBinary?: boolean
}

/** A resource that has metrics. */
export interface ChartSubject {
  readonly kind: 'node' | 'pool' | 'volume' | 'vm'
  /** The resource's name; "node/name" for a pool. */
  readonly name: string
  /** A node's physical interfaces. Bonds, VLANs and bridges would count the same traffic again. */
  readonly links?: readonly string[]
}

const rate = (value: number) => `${bytes(value)}/s`
const celsius = (value: number) => `${Math.round(value)} °C`

/** The charts, most used first. A metric without data has none. */
export function selectCharts(
  subject: ChartSubject,
  series: readonly ReadingSeries[],
): readonly ChartDefinition[] {
  const pointsOf: PointsOf = (isWanted) =>
    series.filter(({ name }) => isWanted(name)).map(({ points }) => points)

  return KINDS[subject.kind](pointsOf, subject)
    .filter(({ points }) => points.length > 0)
    .map((chart) => ({ ...chart, isBinary: chart.write === bytes || chart.write === rate }))
}

/** Points of each series with a name that is wanted. */
type PointsOf = (isWanted: (name: string) => boolean) => readonly (readonly ReadingPoint[])[]

const KINDS: Readonly<
  Record<
    ChartSubject['kind'],
    (pointsOf: PointsOf, subject: ChartSubject) => readonly ChartDefinition[]
  >
> = {
  node: ofNode,
  pool: ofPool,
  volume: (pointsOf) => [amount(pointsOf, 'Written', 'allocatedBytes', bytes)],
  vm: (pointsOf) => [
    amount(pointsOf, 'Running', 'running', (value) =>
      value === 1 ? 'yes' : value === 0 ? 'no' : '',
    ),
    amount(pointsOf, 'CPUs busy', 'used.cpuMillis', (value) => roundedNumber(value / 1_000)),
    amount(pointsOf, 'Memory in use', 'used.memoryBytes', bytes),
    amount(pointsOf, 'Read from disks', 'disks.readBytesPerSecond', rate),
    amount(pointsOf, 'Written to disks', 'disks.writtenBytesPerSecond', rate),
    amount(pointsOf, 'Received', 'networks.receivedBytesPerSecond', rate),
    amount(pointsOf, 'Sent', 'networks.sentBytesPerSecond', rate),
  ],
}

/** A reading as it is. */
function amount(
  pointsOf: PointsOf,
  title: string,
  reading: string,
  write: (value: number) => string,
): ChartDefinition {
  return { fromZero: true, points: pointsOf((name) => name === reading)[0] ?? [], title, write }
}

function ofPool(pointsOf: PointsOf, { name }: ChartSubject): readonly ChartDefinition[] {
  const pool = name.split('/').at(-1)
  const free = amount(pointsOf, `Written in ${pool}`, 'freeBytes', bytes)
  const total = pointsOf((reading) => reading === 'totalBytes')[0]?.at(-1)?.value ?? 0
  return [
    { ...free, points: free.points.map(({ time, value }) => ({ time, value: total - value })) },
    amount(pointsOf, `Provisioned in ${pool}`, 'promisedBytes', bytes),
  ]
}

function ofNode(pointsOf: PointsOf, { links = [] }: ChartSubject): readonly ChartDefinition[] {
  const [total = []] = pointsOf((name) => name === 'memory.totalBytes')
  const [available = []] = pointsOf((name) => name === 'memory.availableBytes')
  const totalBytes = total.at(-1)?.value ?? 0
  const [uptime = []] = pointsOf((name) => name === 'uptimeSeconds')
  const rateOf = (...counters: string[]): readonly ReadingPoint[] =>
    summedRate(
      pointsOf((name) => counters.includes(name)),
      uptime,
    )

  const traffic = (title: string, counter: string): ChartDefinition => ({
    title,
    fromZero: true,
    write: rate,
    points: rateOf(...links.map((link) => `links[${link}].${counter}`)),
  })

  return [
    {
      title: 'CPU usage',
      fromZero: true,
      write: percent,
      points: rateOf('load.cpuBusySeconds').map(({ time, value }) => ({
        time,
        value: Math.min(1, value),
      })),
    },
    amount(pointsOf, 'Load', 'load.oneMinute', roundedNumber),
    {
      title: 'Memory in use',
      fromZero: true,
      write: percent,
      points:
        totalBytes > 0
          ? available.map(({ time, value }) => ({ time, value: 1 - value / totalBytes }))
          : [],
    },
    traffic('Network received', 'receivedBytes'),
    traffic('Network sent', 'sentBytes'),
    {
      title: 'Power',
      fromZero: true,
      write: watts,
      points: pointsOf((name) => /^bmc.*(system|consumption|total).*\.value$/i.test(name))[0] ?? [],
    },
    {
      title: 'Inlet temperature',
      fromZero: false,
      write: celsius,
      points: pointsOf((name) => /^bmc.*(inlet|ambient).*\.value$/i.test(name))[0] ?? [],
    },
    {
      title: 'Warmest disk',
      fromZero: false,
      write: celsius,
      points: highest(pointsOf((name) => /^disks.*temperatureCelsius$/.test(name))),
    },
  ]
}

/** The highest value of each time. */
function highest(all: readonly (readonly ReadingPoint[])[]): readonly ReadingPoint[] {
  const byTime = new Map<number, number>()
  for (const { time, value } of all.flat()) {
    byTime.set(time, Math.max(value, byTime.get(time) ?? value))
  }

  return [...byTime].sort(([a], [b]) => a - b).map(([time, value]) => ({ time, value }))
}
