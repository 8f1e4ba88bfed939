/** Warns before an overprovisioned thin pool fills up and writes to its volumes fail. */
import {
  type Condition,
  formatSize,
  HAS_SPACE,
  isDiskful,
  isThin,
  type StoragePool,
  setCondition,
} from '@keelson/shared/model'
import type { Draft, StateView } from '../../../state/index.ts'

/** Free space in percent below which the warning is raised, and above which it clears. */
const LOW_PERCENT = 10
const ENOUGH_PERCENT = 15
/** Below this, the next write may fail. */
const FULL_PERCENT = 1
/** How many of the largest volumes are named. */
const MAX_NAMED_VOLUMES = 3

/** The interval between samples of free space. The last two samples are kept. */
const SAMPLE_INTERVAL_MS = 30 * 60_000
/** A shorter interval gives no reliable rate. */
const MIN_RATE_INTERVAL_MS = 10 * 60_000
const HOUR_MS = 3_600_000
/**
 * A pool that is more than half full warns if it will fill up within the first of these times. The
 * warning clears once the free space will last for the second.
 */
const WARN_HORIZON_MS = 6 * HOUR_MS
const CLEAR_HORIZON_MS = 12 * HOUR_MS
/** With at least this much free space, no fill rate raises a warning. */
const FORECAST_BELOW_FREE_PERCENT = 50

/** Updates the pool's free space samples and `HAS_SPACE` condition, with an event on a change. */
export function withSpaceCondition(draft: Draft, reported: StoragePool): StoragePool {
  const pool = withSample(reported, draft.stamp.now)
  const before = pool.status.conditions.find(({ type }) => type === HAS_SPACE)
  const isWarningActive = before?.status === 'False'
  const condition = evaluateSpace(draft, pool, isWarningActive)

  // A pool that has never been short of space gets no condition.
  if (!condition || (!before && condition.status === 'True')) return pool

  const { conditions } = pool.status
  const next = setCondition(conditions, { type: HAS_SPACE, ...condition }, draft.stamp.now)
  if (next === conditions) return pool

  const subject = `pool/${pool.spec.node}/${pool.meta.name}`
  const type = condition.status === 'True' ? 'Normal' : 'Warning'
  if (before?.reason !== condition.reason) {
    draft.event(type, `Pool${condition.reason}`, subject, condition.message)
  }

  return { ...pool, status: { ...pool.status, conditions: next } }
}

type SpaceCondition = Pick<Condition, 'status' | 'reason' | 'message'>

/**
 * Records a thin pool's free space, at most once per sample interval. The last two samples are
 * kept, to estimate how fast the pool fills.
 */
function withSample(pool: StoragePool, now: number): StoragePool {
  const { earlierSpace = [], freeBytes, phase } = pool.status
  const last = earlierSpace.at(-1)
  if (!isThin(pool.spec.kind) || phase !== 'Ready') return pool
  if (last && now - last.time < SAMPLE_INTERVAL_MS) return pool

  const samples = [...(last ? [last] : []), { time: now, freeBytes }]
  return { ...pool, status: { ...pool.status, earlierSpace: samples } }
}

/**
 * How long the free space lasts at the rate since the oldest sample in `earlierSpace`. Undefined if
 * there is no sample old enough, or the pool is not filling.
 */
function remainingMs({ earlierSpace = [], freeBytes }: StoragePool['status'], now: number) {
  const [oldest] = earlierSpace
  if (!oldest || now - oldest.time < MIN_RATE_INTERVAL_MS || oldest.freeBytes <= freeBytes) {
    return undefined
  }

  return (freeBytes * (now - oldest.time)) / (oldest.freeBytes - freeBytes)
}

/** Formats an estimate coarsely, such as "about 3 hours". */
function formatEstimate(durationMs: number): string {
  const hours = Math.round(durationMs / HOUR_MS)
  if (hours >= 2) return `about ${hours} hours`
  return `about ${Math.max(10, Math.round(durationMs / 600_000) * 10)} minutes`
}

/**
 * Computes a thin pool's free space condition, which is False if the pool is nearly full or will
 * fill up soon. An active warning clears only at higher thresholds, so that it does not flap.
 * Undefined for a thick pool, and for a pool that is not Ready or has reported no size.
 */
function evaluateSpace(
  { stamp, state }: Draft,
  pool: StoragePool,
  isWarningActive: boolean,
): SpaceCondition | undefined {
  const { freeBytes, phase, totalBytes } = pool.status
  if (!isThin(pool.spec.kind) || phase !== 'Ready' || totalBytes === 0) return undefined

  const freePercent = Math.floor((freeBytes * 100) / totalBytes)
  const timeToFullMs = remainingMs(pool.status, stamp.now) ?? Number.POSITIVE_INFINITY
  const minFreePercent = isWarningActive ? ENOUGH_PERCENT : LOW_PERCENT
  const minTimeToFullMs = isWarningActive ? CLEAR_HORIZON_MS : WARN_HORIZON_MS
  const fillsSoon = freePercent < FORECAST_BELOW_FREE_PERCENT && timeToFullMs < minTimeToFullMs

  const rate = fillsSoon ? `, enough for ${formatEstimate(timeToFullMs)} at the current rate` : ''
  const freeSpace = `${freePercent} % of ${formatSize(totalBytes)} are left${rate}`
  if (freePercent >= minFreePercent && !fillsSoon) {
    return { status: 'True', reason: 'HasSpace', message: freeSpace }
  }

  const names = largestVolumes(state, pool)
  const consumers = names.length > 0 ? `; largest consumers: ${names.join(', ')}` : ''
  const isFull = freePercent < FULL_PERCENT
  const consequence = `writes to its volumes fail${isFull ? '' : ' when it is full'}`
  const reason = isFull ? 'Full' : 'NearlyFull'
  return { status: 'False', reason, message: `${freeSpace}; ${consequence}${consumers}` }
}

/** The names of the few volumes that have allocated the most space in the pool, largest first. */
function largestVolumes(state: StateView, { meta, spec }: StoragePool): string[] {
  const sizes = [...state.nodeIndex.volumesOn(spec.node)].flatMap((name) => {
    const replicas = state.volumes.get(name)?.status.replicas ?? []
    const replica = replicas.find(({ node, pool }) => node === spec.node && pool === meta.name)
    return replica && isDiskful(replica) ? [{ name, bytes: replica.allocatedBytes }] : []
  })

  return sizes
    .filter(({ bytes }) => bytes > 0)
    .sort((a, b) => b.bytes - a.bytes || (a.name < b.name ? -1 : 1))
    .slice(0, MAX_NAMED_VOLUMES)
    .map(({ name }) => name)
}
