/** Parses past times such as "yesterday", "7d" and "2026-12-01". */

import { parseDuration } from '@keelson/shared/model'
import { usageError } from '../errors/index.ts'

const DAY_MS = 86_400_000

/**
 * The time that "yesterday" (a day ago), "7d", "2026-12-01" (its beginning) or "2026-12-01T14:30"
 * means, in epoch milliseconds; without a zone it is the user's. Raises INVALID_ARGUMENT for
 * anything else and for what is yet to come.
 */
export function parsePastTime(text: string, nowMs: number): number {
  const at = /^\d{4}-/.test(text)
    ? new Date(text.includes('T') ? text : `${text}T00:00`).getTime()
    : nowMs - (text === 'yesterday' ? DAY_MS : durationOf(text))
  if (Number.isNaN(at)) throw notMoment(text)
  if (at > nowMs) throw usageError(`"${text}" is in the future`)
  return at
}

function durationOf(text: string): number {
  try {
    return parseDuration(text)
  } catch {
    throw notMoment(text)
  }
}

function notMoment(text: string) {
  return usageError(`"${text}" is not a time; write yesterday, 7d, 2026-12-01 or 2026-12-01T14:30`)
}
