/**
 * The resolution, retention and size limit of each level of the metrics history. A file covers one
 * time span of one level, so old data expires as whole files. Pure.
 */

/** One resolution of the history. */
export interface RetentionLevel {
  /** As names of files have it. */
  readonly name: string
  /** Time between two values. */
  readonly intervalMs: number
  /** Time between checks for nodes and volumes that were absent when the interval began. */
  readonly lookMs: number
  /** Time that a file covers. */
  readonly spanMs: number
  /** Spans that are kept, the present one included. */
  readonly spans: number
  /** Size that all files of the level never pass. */
  readonly mostBytes: number
}

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS
const GIB = 2 ** 30

/** An hour by the minute, a week by the quarter of an hour, five weeks by two hours. */
export const RETENTION_LEVELS: readonly RetentionLevel[] = [
  {
    name: '1m',
    intervalMs: MINUTE_MS,
    lookMs: MINUTE_MS,
    spanMs: HOUR_MS,
    spans: 3,
    mostBytes: GIB / 2,
  },
  {
    name: '15m',
    intervalMs: 15 * MINUTE_MS,
    lookMs: 5 * MINUTE_MS,
    spanMs: DAY_MS,
    spans: 8,
    mostBytes: 2 * GIB,
  },
  {
    name: '2h',
    intervalMs: 2 * HOUR_MS,
    lookMs: 30 * MINUTE_MS,
    spanMs: 7 * DAY_MS,
    spans: 6,
    mostBytes: 1.5 * GIB,
  },
]

/** An append-only file, which only its creator extends. */
export interface MetricsFile {
  readonly name: string
  readonly sizeBytes: number
}

/** What the name of a file says. */
export interface FileName {
  readonly level: string
  /** When its span begins. */
  readonly from: number
  /** Distinguishes files of the same span: each coordinator start creates its own. */
  readonly mark: string
}

/** "2026-12-24T13-15m-3fa9c2d1.readings-1": the last number is the format version. */
const FILE_NAME = /^(\d{4}-\d\d-\d\dT\d\d)-(\d+[mh])-([0-9a-f]{8})\.readings-1$/

export function formatMetricsFileName({ from, level, mark }: FileName): string {
  return `${new Date(from).toISOString().slice(0, 13)}-${level}-${mark}.readings-1`
}

/** What a name says; undefined for files that are no metrics, or of a newer format. */
export function parseMetricsFileName(name: string): FileName | undefined {
  const [, hour, level, mark] = FILE_NAME.exec(name) ?? []
  if (hour === undefined || level === undefined || mark === undefined) return

  const from = Date.parse(`${hour}:00Z`)
  return Number.isNaN(from) ? undefined : { from, level, mark }
}

/** The beginning of the span that a time is in. */
export const spanStartTime = ({ spanMs }: RetentionLevel, at: number): number =>
  Math.floor(at / spanMs) * spanMs

/**
 * The files to delete so that `moreBytes` fit in the current span. The spans nearest to now stay,
 * past or future, so a wrong clock costs a span and not the history.
 */
export function filesToEvict(
  files: readonly MetricsFile[],
  level: RetentionLevel,
  now: number,
  moreBytes = 0,
): readonly MetricsFile[] {
  const present = spanStartTime(level, now)
  const spans = new Set([present])
  let sizeBytes = moreBytes
  return files
    .flatMap((file) => {
      const { from, level: name } = parseMetricsFileName(file.name) ?? {}
      return from !== undefined && name === level.name ? [{ file, from }] : []
    })
    .toSorted((a, b) => Math.abs(a.from - present) - Math.abs(b.from - present) || b.from - a.from)
    .filter(({ file, from }) => {
      spans.add(from)
      sizeBytes += file.sizeBytes
      return from !== present && (spans.size > level.spans || sizeBytes > level.mostBytes)
    })
    .map(({ file }) => file)
}
