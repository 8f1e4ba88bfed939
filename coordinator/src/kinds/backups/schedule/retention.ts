/** Selects the expired snapshots and backups, by rules that work like restic's --keep-* options. */
import type { ScheduleSpec } from '@keelson/shared/model'

/** The fields of a spec that are retention rules. */
export const KEEP_RULES = ['keepLast', 'keepDaily', 'keepWeekly', 'keepMonthly'] as const

type KeepRule = (typeof KEEP_RULES)[number]

/** Retention rules, and the time zone of their calendar. */
export type Retention = Pick<ScheduleSpec, KeepRule | 'timeZone'>

/** A snapshot or backup. */
export interface RecoveryPoint {
  readonly createdAt: number
  /** Replaces `createdAt` for ordering, if an earlier point has a later date. */
  readonly orderedAt?: number | undefined
  /** A Damaged point never expires: it keeps the alert firing until the damage is repaired. */
  readonly health: 'Pending' | 'Good' | 'Damaged' | 'Failed'
}

const DAY_MS = 86_400_000
/** 1970-01-01 was a Thursday. */
const EPOCH_WEEKDAY = 3

/** Creating a format is far slower than using one. */
const FORMATS = new Map<string, Intl.DateTimeFormat>()

function periodsOf(time: number, timeZone: string): Record<KeepRule, number> {
  const format = FORMATS.get(timeZone) ?? new Intl.DateTimeFormat('en-US', { timeZone })
  FORMATS.set(timeZone, format)

  const parts = format.formatToParts(time)
  const part = (name: string): number => Number(parts.find(({ type }) => type === name)?.value)
  const day = Date.UTC(part('year'), part('month') - 1, part('day')) / DAY_MS
  return {
    keepLast: time,
    keepDaily: day,
    keepWeekly: Math.floor((day + EPOCH_WEEKDAY) / 7),
    keepMonthly: part('year') * 12 + part('month'),
  }
}

function keptPoints<T extends RecoveryPoint>(newestFirst: readonly T[], rules: Retention): T[] {
  const counters = KEEP_RULES.map((rule) => ({ rule, seen: new Set<number>() }))
  return newestFirst.filter(({ createdAt }, index) => {
    const periods = periodsOf(createdAt, rules.timeZone)
    const keeping = counters.filter(
      ({ rule, seen }) => seen.size < rules[rule] && !seen.has(periods[rule]),
    )

    for (const { rule, seen } of keeping) seen.add(periods[rule])
    return keeping.length > 0 || index === 0
  })
}

/**
 * The points of one source that the rules do not keep, newest first. Only good points count toward
 * a rule, so failures never displace them, and the newest good point is always kept.
 * A point that is dated after `now` neither counts nor expires: either clock may be the wrong one.
 */
export function expiredPoints<T extends RecoveryPoint>(
  points: readonly T[],
  rules: Retention,
  now: number = Infinity,
): T[] {
  const sorted = points
    .filter(({ createdAt }) => createdAt <= now)
    .sort((a, b) => (b.orderedAt ?? b.createdAt) - (a.orderedAt ?? a.createdAt))

  const good = sorted.filter(({ health }) => health === 'Good')
  const kept = new Set(keptPoints(good, rules))

  // The newest point stays even if it failed, because it shows the cause.
  return sorted
    .slice(1)
    .filter((point) => point.health === 'Failed' || (point.health === 'Good' && !kept.has(point)))
}
