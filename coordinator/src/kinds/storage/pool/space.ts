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
const NAMED = 3

/** Free space is written down so often, and two times are kept. */
const SAMPLE_MS = 30 * 60_000
/** A shorter interval gives no reliable rate. */
const LEAST_SAMPLE_MS = 10 * 60_000
const HOUR_MS = 3_600_000
/**
 * A half-full pool warns if it will fill up this soon; the warning clears once its space will last.
 */
const SOON_MS = 6 * HOUR_MS
const LASTS_MS = 12 * HOUR_MS
const HALF_PERCENT = 50

/** The pool with the condition `HAS_SPACE`, and an event where that has changed. */
export function withSpaceCondition(draft: Draft, reported: StoragePool): StoragePool {
  const pool = withSample(reported, draft.stamp.now)
  const before = pool.status.conditions.find(({ type }) => type === HAS_SPACE)
  const verdict = verdictOn(draft, pool, before?.status === 'False')
  if (!verdict || (!before && verdict.status === 'True')) return pool

  const { conditions } = pool.status
  const next = setCondition(conditions, { type: HAS_SPACE, ...verdict }, draft.stamp.now)
  if (next === conditions) return pool

  const subject = `pool/${pool.spec.node}/${pool.meta.name}`
  const type = verdict.status === 'True' ? 'Normal' : 'Warning'
  if (before?.reason !== verdict.reason) {
    draft.event(type, `Pool${verdict.reason}`, subject, verdict.message)
  }

  return { ...pool, status: { ...pool.status, conditions: next } }
}

type Verdict = Pick<Condition, 'status' | 'reason' | 'message'>

function withSample(pool: StoragePool, now: number): StoragePool {
  const { earlierSpace = [], freeBytes, phase } = pool.status
  const last = earlierSpace.at(-1)
  if (!isThin(pool.spec.kind) || phase !== 'Ready') return pool
  if (last && now - last.time < SAMPLE_MS) return pool

  const samples = [...(last ? [last] : []), { time: now, freeBytes }]
  return { ...pool, status: { ...pool.status, earlierSpace: samples } }
}

/** How long the free space lasts at the last hour's rate; undefined if unknown. */
function remainingMs({ earlierSpace = [], freeBytes }: StoragePool['status'], now: number) {
  const [first] = earlierSpace
  if (!first || now - first.time < LEAST_SAMPLE_MS || first.freeBytes <= freeBytes) return undefined
  return (freeBytes * (now - first.time)) / (first.freeBytes - freeBytes)
}

/** "about 3 hours", never more exact than such a guess can be. */
function about(durationMs: number): string {
  const hours = Math.round(durationMs / HOUR_MS)
  if (hours >= 2) return `about ${hours} hours`
  return `about ${Math.max(10, Math.round(durationMs / 600_000) * 10)} minutes`
}

/** Undefined where nothing is known, or nothing promised. */
function verdictOn(
  { stamp, state }: Draft,
  pool: StoragePool,
  isLow: boolean,
): Verdict | undefined {
  const { freeBytes, phase, totalBytes } = pool.status
  if (!isThin(pool.spec.kind) || phase !== 'Ready' || totalBytes === 0) return undefined

  const percent = Math.floor((freeBytes * 100) / totalBytes)
  const lastsMs = remainingMs(pool.status, stamp.now) ?? Number.POSITIVE_INFINITY
  const isSoon = percent < HALF_PERCENT && lastsMs < (isLow ? LASTS_MS : SOON_MS)
  const rate = isSoon ? `, enough for ${about(lastsMs)} at the current rate` : ''
  const left = `${percent} % of ${formatSize(totalBytes)} are left${rate}`
  if (percent >= (isLow ? ENOUGH_PERCENT : LOW_PERCENT) && !isSoon) {
    return { status: 'True', reason: 'HasSpace', message: left }
  }

  const names = largestVolumes(state, pool)
  const most = names.length > 0 ? `; largest consumers: ${names.join(', ')}` : ''
  const isFull = percent < FULL_PERCENT
  const what = `writes to its volumes fail${isFull ? '' : ' when it is full'}`
  const reason = isFull ? 'Full' : 'NearlyFull'
  return { status: 'False', reason, message: `${left}; ${what}${most}` }
}

function largestVolumes(state: StateView, { meta, spec }: StoragePool): string[] {
  const sizes = [...state.nodeIndex.volumesOn(spec.node)].flatMap((name) => {
    const replicas = state.volumes.get(name)?.status.replicas ?? []
    const here = replicas.find(({ node, pool }) => node === spec.node && pool === meta.name)
    return here && isDiskful(here) ? [{ name, bytes: here.allocatedBytes }] : []
  })

  return sizes
    .filter(({ bytes }) => bytes > 0)
    .sort((a, b) => b.bytes - a.bytes || (a.name < b.name ? -1 : 1))
    .slice(0, NAMED)
    .map(({ name }) => name)
}
