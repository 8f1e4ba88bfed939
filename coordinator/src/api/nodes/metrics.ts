/** Serves the metrics history, from memory if possible and otherwise from files. */
import type {
  CoordinatorServiceService,
  NodeServiceService,
  ResourceServiceService,
} from '@keelson/shared/api'
import { int64 } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import type { ObjectMeta } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { findNode, findVm, findVolume, pools, requireFound } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import {
  METRICS_PERIODS,
  type MetricSeries,
  type MetricsHistory,
  metricsSubjectKey,
  RETENTION_LEVELS,
  type RetentionLevel,
  toMetricSeries,
} from '../../telemetry/metrics-history/index.ts'
import { requireCoordinatorCaller, requireReadAccess } from '../authorization.ts'
import type { CurrentTerm, Term } from '../term.ts'

/** Dependencies of the metrics handlers. */
export interface MetricsApiOptions {
  readonly current: CurrentTerm
  readonly clock: Clock
  readonly readings: MetricsHistory
}

const HOUR_SECONDS = 3_600
const DAY_SECONDS = 24 * HOUR_SECONDS
/** How far each level reaches at any moment. */
const REACH_SECONDS = [HOUR_SECONDS, 7 * DAY_SECONDS, 35 * DAY_SECONDS]

/** Kinds that have metrics, by user-facing name. */
const FOUND: Readonly<Record<string, (state: StateView, name: string) => ObjectMeta>> = {
  node: (state, name) => findNode(state, name).meta,
  pool: (state, name) =>
    requireFound(state.pools.get(pools.find!(state, name, '')), 'pool', name).meta,
  volume: (state, name) => findVolume(state, name).meta,
  vm: (state, name) => findVm(state, name).meta,
}

interface MetricsQuery {
  readonly kind: string
  readonly name: string
  readonly nameFilter: string
  readonly periodSeconds: number
}

/** Methods of two services. */
type ReadingHandlers = Required<
  Pick<ServiceHandlers<typeof NodeServiceService>, 'getReadings'> &
    Pick<ServiceHandlers<typeof ResourceServiceService>, 'getResourceReadings'>
>

/** Handlers for the metrics of nodes and other resources. */
export function metricsHandlers({ clock, current, readings }: MetricsApiOptions): ReadingHandlers {
  async function answer({ dispatcher, pipeline }: Term, query: MetricsQuery) {
    const { kind, name, nameFilter } = query
    const find = Object.hasOwn(FOUND, kind) ? FOUND[kind] : undefined
    if (find === undefined) {
      throw new KeelsonError(
        'INVALID_ARGUMENT',
        `kind: "${kind}" has no metrics; use one of ${Object.keys(FOUND).join(', ')}`,
      )
    }

    const subject = metricsSubjectKey(kind, find(pipeline.state, name))
    const seconds = query.periodSeconds || HOUR_SECONDS
    const level = levelFor(seconds)
    const now = clock.now()
    const since = now - seconds * 1_000
    const stored = await readings.read(subject, since, now, level)
    const recent = METRICS_PERIODS.find(({ intervalMs }) => intervalMs === level.intervalMs)

    // A node's full metrics are kept for a day, and would look truncated in a range of weeks.
    const isRecent = kind === 'node' && recent !== undefined && seconds <= DAY_SECONDS
    const series = isRecent ? together(stored, dispatcher.readings.read(name, now, recent)) : stored
    return {
      intervalSeconds: level.intervalMs / 1_000,
      series: series
        .filter((one) => one.name.includes(nameFilter))
        .map((one) => ({
          name: one.name,
          points: one.points
            .filter(({ at }) => at > since - level.intervalMs)
            .map(({ at, value }) => ({ time: new Date(at), value })),
        })),
    }
  }

  return {
    async getReadings({ node, ...query }, context) {
      requireReadAccess(context)
      return answer(current(context), { ...query, kind: 'node', name: node })
    },
    async getResourceReadings(query, context) {
      requireReadAccess(context)
      return answer(current(context), query)
    },
  }
}

/** What every coordinator answers the others, whether it leads or not. */
export function coordinatorHandlers({
  readings,
}: Pick<MetricsApiOptions, 'readings'>): ServiceHandlers<typeof CoordinatorServiceService> {
  return {
    async listReadingFiles(_request, context) {
      requireCoordinatorCaller(context)
      const files = await readings.files()
      return {
        files: files.map(({ name, sizeBytes }) => ({ name, sizeBytes: BigInt(sizeBytes) })),
      }
    },
    async readReadingFile({ name, offset }, context) {
      requireCoordinatorCaller(context)
      const data = await readings.piece(name, int64.read(offset, 'offset'))
      return { data: Buffer.from(data) }
    },
  }
}

/** The closest level that reaches so far back; INVALID_ARGUMENT beyond all. */
function levelFor(seconds: number): RetentionLevel {
  const level = RETENTION_LEVELS[REACH_SECONDS.findIndex((reach) => seconds <= reach)]
  if (level) return level

  const most = REACH_SECONDS.at(-1)!
  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `period_seconds is ${seconds}: metrics are kept for ${most / DAY_SECONDS} days (${most} s)`,
  )
}

/** Series of both; where both have a value, it is that of the second. */
function together(
  first: readonly MetricSeries[],
  second: readonly MetricSeries[],
): readonly MetricSeries[] {
  const all = new Map<string, Map<number, number>>()
  for (const { name, points } of [...first, ...second]) {
    const known = all.get(name) ?? new Map<number, number>()
    for (const { at, value } of points) known.set(at, value)
    all.set(name, known)
  }

  return toMetricSeries(all)
}
