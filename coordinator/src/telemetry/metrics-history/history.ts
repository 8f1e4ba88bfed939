/**
 * Stores and queries weeks of metrics history, in files of the data directory. The cluster does not
 * depend on it: a failure here leaves a gap, and never blocks startup or a decision.
 */
import { open } from 'node:fs/promises'
import { setImmediate as turn } from 'node:timers/promises'
import { createSerialQueue, type Rng } from '@keelson/shared/runtime'
import {
  changedValues,
  diffSamples,
  encodePageLine,
  type MetricsSample,
  type MetricValues,
  type PageLine,
  packPage,
  readSubjectChanges,
} from './file-format.ts'
import { createMetricsFileStore } from './file-store.ts'
import { type MetricsFileSource, missingMetricsFiles } from './missing-files.ts'
import { type MetricSeries, toMetricSeries } from './recent-metrics.ts'
import {
  formatMetricsFileName,
  parseMetricsFileName,
  RETENTION_LEVELS,
  type RetentionLevel,
  spanStartTime,
} from './retention.ts'

/** The long-term metrics history. */
export interface MetricsHistory extends MetricsFileSource {
  /**
   * Records the samples at `now` where they are due. Raises RESOURCE_EXHAUSTED when out of space,
   * and file system errors.
   */
  record(now: number, samples: () => Iterable<MetricsSample>): Promise<void>
  /** A resource's metrics after `since`, sorted by name; unknown values have no points. */
  read(
    of: string,
    since: number,
    now: number,
    level: RetentionLevel,
  ): Promise<readonly MetricSeries[]>
  /** Takes over what another coordinator has and this one lacks. Raises as `record` does. */
  copy(source: MetricsFileSource, now: number): Promise<void>
}

/** Things looked at before others get their turn, which takes less than a millisecond. */
const THINGS_AT_ONCE = 20
/** The same of names that are only looked up. */
const NAMES_AT_ONCE = 1_000

/** The file that this process appends to, for one retention level. */
interface ActiveFile {
  readonly name: string
  /** When its span begins. */
  readonly from: number
  /** Numbers of the interval and of the look that were last written. */
  readonly interval: number
  readonly look: number
  sizeBytes: number
  /** What the file says at its end. */
  readonly known: Map<string, MetricsSample>
}

/** A page in the making. */
interface Draft {
  readonly level: RetentionLevel
  readonly file: ActiveFile
  /** Whether it is only for what was not there when the interval began. */
  readonly isLate: boolean
  readonly lines: PageLine[]
}

/** The history in a directory, which is made when it is first needed. */
export function createMetricsHistory(
  directory: string,
  rng: Rng,
  levels: readonly RetentionLevel[] = RETENTION_LEVELS,
): MetricsHistory {
  const shelf = createMetricsFileStore(directory)
  const activeFiles = new Map<RetentionLevel, ActiveFile>()
  /** Writes one thing after the other. */
  const alone = createSerialQueue()

  /** The page that is due at a level, if one is. */
  function begin(level: RetentionLevel, now: number): readonly Draft[] {
    const interval = Math.floor(now / level.intervalMs)
    const look = Math.floor(now / level.lookMs)
    const from = spanStartTime(level, now)
    const present = activeFiles.get(level)
    const isLate = present?.from === from && present.interval === interval
    if (isLate && present.look === look) return []

    // What cannot be written is not known: the next file begins with all there is.
    activeFiles.delete(level)

    const known = present?.from === from ? present : undefined
    const name = known?.name ?? formatMetricsFileName({ from, level: level.name, mark: rng.hex(4) })
    const [sizeBytes, samples] = [known?.sizeBytes ?? 0, known?.known ?? new Map()]
    const file = { name, from, interval, look, sizeBytes, known: samples }
    return [{ level, file, isLate, lines: [] }]
  }

  async function finish({ file, isLate, level, lines }: Draft, now: number): Promise<void> {
    if (!isLate || lines.length > 0) {
      const page = await packPage(now, lines)
      if (!(await shelf.append(level, file.name, file.sizeBytes, page, now))) return

      file.sizeBytes += page.length
    }

    activeFiles.set(level, file)
  }

  return {
    files: shelf.files,
    piece: shelf.piece,
    record: (now, samplesNow) =>
      alone(async () => {
        const drafts = levels.flatMap((level) => begin(level, now))
        if (drafts.length === 0) return

        await shelf.checkDisk()

        const present = new Set<string>()
        for (const sample of samplesNow()) {
          present.add(sample.of)
          note(drafts, sample)
          if (present.size % THINGS_AT_ONCE === 0) await turn()
        }

        const failures: unknown[] = []
        for (const draft of drafts) {
          if (!draft.isLate) await noteGone(draft, present)

          // Running out of space for the fine-grained history must not affect the long-term one.
          await finish(draft, now).catch((error) => failures.push(error))
        }

        if (failures.length > 0) throw failures[0]
      }),

    async read(of, since, now, level) {
      const files = (await shelf.files()).flatMap(({ name }) => {
        const { from, level: own } = parseMetricsFileName(name)!
        const isWanted = own === level.name && from <= now && from + level.spanMs > since
        return isWanted ? [name] : []
      })

      const series = new Map<string, Map<number, number>>()
      for (const name of files.sort()) {
        for await (const { at, values } of valuesIn(shelf.pathOf(name), of)) {
          if (at <= since || at > now) continue

          const begin = Math.floor(at / level.intervalMs) * level.intervalMs
          for (const [reading, value] of Object.entries(values)) {
            series.set(reading, (series.get(reading) ?? new Map()).set(begin, value))
          }
        }
      }

      return toMetricSeries(series)
    },

    async copy(source, now) {
      for (const { level, name } of missingMetricsFiles(
        await shelf.files(),
        await source.files(),
        levels,
        now,
      )) {
        for (;;) {
          const own = (await shelf.files()).find((file) => file.name === name)
          const offset = own?.sizeBytes ?? 0
          const data = await source.piece(name, offset)
          if (data.length === 0) break
          if (!(await alone(() => shelf.append(level, name, offset, data, now)))) break
        }
      }
    },
  }
}

/** Writes down what is different about a thing. Levels that know the same of it share the line. */
function note(drafts: readonly Draft[], sample: MetricsSample): void {
  let last:
    | { readonly before: MetricsSample | undefined; readonly line: PageLine | undefined }
    | undefined
  for (const { file, isLate, lines } of drafts) {
    const before = file.known.get(sample.of)
    if (isLate && before) continue

    if (!last || last.before !== before) {
      const changes = diffSamples(before, sample)
      last = { before, line: changes ? encodePageLine(sample.of, changes) : undefined }
    }

    if (!last.line) continue

    lines.push(last.line)
    file.known.set(sample.of, sample)
  }
}

/** Writes down which things are not there any more. */
async function noteGone({ file: { known }, lines }: Draft, present: ReadonlySet<string>) {
  let looked = 0
  for (const of of known.keys()) {
    if (known.size === present.size) return
    if (++looked % NAMES_AT_ONCE === 0) await turn()
    if (present.has(of)) continue

    lines.push(encodePageLine(of, null))
    known.delete(of)
  }
}

/** What a file says of a thing at the time of each page; nothing if it cannot be read. */
async function* valuesIn(path: string, of: string) {
  const file = await open(path).catch(() => undefined)
  if (file === undefined) return

  try {
    let values: MetricValues = {}
    for await (const { at, changes } of readSubjectChanges(file, of)) {
      if (changes !== undefined) values = changedValues(values, changes)

      yield { at, values }
    }
  } finally {
    await file.close()
  }
}
