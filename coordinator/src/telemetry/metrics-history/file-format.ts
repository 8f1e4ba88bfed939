/**
 * Encodes and decodes metrics history files. A file is a sequence of pages, one per sampling time:
 *
 *   {"at":1782950400000,"parts":[812,790],"crc":…}  header; gzip parts of these lengths follow
 *   ["node/<uid>",{"load.oneMinute":0.4}]           in a part: a resource with changed metrics
 *   ["volume/<uid>",null]                           a resource that is gone or has no metrics
 *
 * A file's first page has all values, and later pages only changes. The checksum of a resource's
 * name selects its part, so a query decompresses only one part of each page.
 */
import type { FileHandle } from 'node:fs/promises'
import { promisify } from 'node:util'
import { crc32, gunzipSync, gzip } from 'node:zlib'

/** The metrics of one subject at one time. */
export interface MetricsSample {
  /** Kind and UID, so that a reused name starts a new history. */
  readonly of: string
  /** Such as "load.oneMinute", each with its number: two lists are compared at once. */
  readonly names: readonly string[]
  readonly numbers: readonly number[]
}

/** What is different about a thing; null for what is gone. */
export type MetricChanges = Readonly<Record<string, number | null>> | null

/** Numbers by name. */
export type MetricValues = Readonly<Record<string, number>>

/** Text in one part: little is unpacked for one thing, and much alike is packed together. */
const PART_CHARACTERS = 16 * 1024
/** With as many, the first line fits into `HEAD_BYTES`. */
const MOST_PARTS = 400
const HEAD_BYTES = 4_096
/** Read at once: some pages of a small cluster, and little of a large one's. */
const WINDOW_BYTES = 64 * 1024
/** More than any part has, for one that is damaged. */
const MOST_PART_BYTES = 64 * 2 ** 20

const pack = promisify(gzip)

/** How a value is kept: seven digits are more than anybody sees, and keep a third of the bytes. */
export const roundMetricValue = (value: number): number =>
  Number.isInteger(value) && Math.abs(value) < 1e7 ? value : Number(value.toPrecision(7))

/** What became of a thing since the sample before; undefined if nothing did. */
export function diffSamples(
  before: MetricsSample | undefined,
  now: MetricsSample,
): MetricChanges | undefined {
  const isAlike =
    before?.names.length === now.names.length &&
    now.names.every((name, index) => name === before.names[index])
  if (isAlike && now.numbers.every((number, index) => number === before.numbers[index])) return

  const changes: Record<string, number | null> = {}
  let count = 0

  // A module, a disk or a link came or went.
  const others = isAlike ? undefined : new Map(before?.names.map((name, n) => [name, n]))
  for (const [index, name] of now.names.entries()) {
    const at = others ? others.get(name) : index
    others?.delete(name)
    if (at !== undefined && before?.numbers[at] === now.numbers[index]) continue

    changes[name] = now.numbers[index]!
    count++
  }

  for (const name of others?.keys() ?? []) {
    changes[name] = null
    count++
  }

  return count > 0 || before === undefined ? changes : undefined
}

/** The values after a change. */
export function changedValues(before: MetricValues, changes: MetricChanges): MetricValues {
  if (changes === null) return {}

  const all = Object.entries({ ...before, ...changes })
  return Object.fromEntries(all.filter((entry): entry is [string, number] => entry[1] !== null))
}

/** A line with what finds its part. */
export interface PageLine {
  readonly hash: number
  readonly text: string
}

/** The line of a thing. */
export const encodePageLine = (of: string, changes: MetricChanges): PageLine => ({
  hash: crc32(of),
  text: `${JSON.stringify([of, changes])}\n`,
})

/** A page as it is written. */
export async function packPage(at: number, lines: readonly PageLine[]): Promise<Buffer> {
  const characters = sum(lines.map(({ text }) => text.length))
  const count = Math.min(MOST_PARTS, Math.ceil(characters / PART_CHARACTERS))
  const byPart = Array.from({ length: count }, (): string[] => [])
  for (const { hash, text } of lines) byPart[hash % count]!.push(text)
  const parts: Buffer[] = []

  // One after the other: the threads that do this also serve the store.
  for (const texts of byPart) parts.push(await pack(texts.join('')))
  const lengths = parts.map(({ length }) => length)
  const head = JSON.stringify({ at, parts: lengths, crc: checksumOf(at, lengths) })
  return Buffer.concat([Buffer.from(`${head}\n`), ...parts])
}

/**
 * What each page says of a thing, the oldest page first; undefined for nothing new. Ends at the
 * first page that is not whole, as the last one is after a power cut.
 */
export async function* readSubjectChanges(
  file: FileHandle,
  of: string,
): AsyncGenerator<{ readonly at: number; readonly changes: MetricChanges | undefined }> {
  const read = windowOf(file)
  for (let start = 0; ;) {
    const found = readHead(await read(start, HEAD_BYTES))
    if (found === undefined) return

    const { at, bodyAt, parts } = found
    const index = parts.length > 0 ? crc32(of) % parts.length : 0
    const length = parts[index] ?? 0
    const part = await read(start + bodyAt + sum(parts.slice(0, index)), length)
    if (part.length < length) return

    yield { at, changes: length === 0 ? undefined : findLine(part, of) }
    start += bodyAt + sum(parts)
  }
}

const checksumOf = (at: number, parts: readonly number[]) => crc32(JSON.stringify([at, parts]))
const sum = (lengths: readonly number[]) => lengths.reduce((all, length) => all + length, 0)

/** Reads from a file, and remembers what comes next; at its end there is less than asked for. */
function windowOf(file: FileHandle): (position: number, length: number) => Promise<Buffer> {
  let from = 0
  let bytes = Buffer.alloc(0)

  return async (position, length) => {
    if (position < from || position + length > from + bytes.length) {
      const room = Buffer.allocUnsafe(Math.max(length, WINDOW_BYTES))
      const { bytesRead } = await file.read(room, 0, room.length, position)
      from = position
      bytes = room.subarray(0, bytesRead)
    }

    return bytes.subarray(position - from, position - from + length)
  }
}

/** The first line of a page; undefined if none begins here. */
function readHead(head: Buffer) {
  const end = head.indexOf('\n')
  if (end < 0) return

  try {
    const { at, crc, parts } = JSON.parse(head.toString('utf8', 0, end))
    if (crc === checksumOf(at, parts)) {
      return { at: at as number, bodyAt: end + 1, parts: parts as readonly number[] }
    }
  } catch {
    // A torn page, as after a power cut.
  }

  return
}

/** What a part says of a thing. Of a damaged one nothing is known, nor of what was before. */
function findLine(part: Buffer, of: string): MetricChanges | undefined {
  try {
    // Another thread would take longer to be asked than this does.
    const text = gunzipSync(part, { maxOutputLength: MOST_PART_BYTES })
    // Quotes within names are escaped, so nothing else looks like the beginning of a line.
    const start = text.indexOf(`[${JSON.stringify(of)},`)
    if (start < 0) return
    return JSON.parse(text.toString('utf8', start, text.indexOf('\n', start)))[1]
  } catch {
    return null
  }
}
