import { execFileSync } from 'node:child_process'
import {
  appendFile,
  mkdtemp,
  readdir,
  readFile,
  rm,
  stat,
  truncate,
  writeFile,
} from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { seededRng } from '@keelson/shared/runtime'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { MetricsSample, MetricValues } from './file-format.ts'
import { createMetricsHistory, type MetricsHistory } from './history.ts'
import { RETENTION_LEVELS } from './retention.ts'

const [minutes, quarters, hours] = RETENTION_LEVELS as [
  (typeof RETENTION_LEVELS)[0],
  (typeof RETENTION_LEVELS)[0],
  (typeof RETENTION_LEVELS)[0],
]

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS
/** The beginning of a span of every level. */
const START_MS = Date.parse('2026-12-24T00:00:00Z')

let directory: string
let seed = 0
/** As after a start of the coordinator. */
const openHistory = (at = directory, levels = RETENTION_LEVELS) =>
  createMetricsHistory(at, seededRng(++seed), levels)

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-readings-'))
})
afterEach(() => rm(directory, { recursive: true }))

const one = (of: string, values: MetricValues): MetricsSample => ({
  of,
  names: Object.keys(values),
  numbers: Object.values(values),
})

/** Tells the load of host a every minute; it is the number of the minute. */
async function tell(history: MetricsHistory, from: number, to: number, stepMs = MINUTE_MS) {
  for (let at = from; at < to; at += stepMs) {
    await history.record(at, () => [
      one('node/a', { load: (at - START_MS) / MINUTE_MS, errors: 7 }),
    ])
  }
}

/** Values of a reading by the minute of their interval. */
async function valuesOf(
  history: MetricsHistory,
  now: number,
  { level = minutes, name = 'load', of = 'node/a', since = 0 } = {},
) {
  const series = await history.read(of, since, now, level)
  const points = series.find((each) => each.name === name)?.points ?? []
  return Object.fromEntries(points.map(({ at, value }) => [(at - START_MS) / MINUTE_MS, value]))
}

describe('metrics history files', () => {
  it('survive a restart, at each resolution', async () => {
    await tell(openHistory(), START_MS, START_MS + 5 * HOUR_MS, 5 * MINUTE_MS)
    const history = openHistory()
    const now = START_MS + 5 * HOUR_MS
    expect(await valuesOf(history, now, { since: now - 12 * MINUTE_MS })).toEqual({
      290: 290,
      295: 295,
    })

    const day = await valuesOf(history, now, { level: quarters })
    expect(Object.keys(day)).toHaveLength(20)
    expect(day).toMatchObject({ 0: 0, 15: 15, 285: 285 })
    expect(await valuesOf(history, now, { level: hours })).toEqual({ 0: 0, 120: 120, 240: 240 })
    expect(await valuesOf(history, now, { level: hours, name: 'errors' })).toEqual({
      0: 7,
      120: 7,
      240: 7,
    })
  })

  it('keep one week at 15-minute resolution, five weeks at two-hour resolution, and nothing older', async () => {
    const history = openHistory()
    const now = START_MS + 60 * DAY_MS
    await tell(history, START_MS, now, 2 * HOUR_MS)

    const week = await valuesOf(history, now, { level: quarters, since: now - 7 * DAY_MS })
    expect(Object.keys(week)).toHaveLength(7 * 12 - 1)

    const weeks = await valuesOf(history, now, { level: hours, since: now - 35 * DAY_MS })
    expect(Object.keys(weeks)).toHaveLength(35 * 12 - 1)

    const spans = RETENTION_LEVELS.reduce((sum, level) => sum + level.spans, 0)
    expect(await readdir(directory)).toHaveLength(spans)
  })

  it('have a gap where a node sent nothing or no coordinator ran', async () => {
    const history = openHistory()
    await tell(history, START_MS, START_MS + 3 * MINUTE_MS)
    await history.record(START_MS + 3 * MINUTE_MS, () => [])
    await tell(history, START_MS + 4 * MINUTE_MS, START_MS + 5 * MINUTE_MS)
    await tell(openHistory(), START_MS + 9 * MINUTE_MS, START_MS + 10 * MINUTE_MS)
    expect(await valuesOf(history, START_MS + HOUR_MS)).toEqual({ 0: 0, 1: 1, 2: 2, 4: 4 })
    expect(await valuesOf(openHistory(), START_MS + HOUR_MS)).toEqual({
      0: 0,
      1: 1,
      2: 2,
      4: 4,
      9: 9,
    })
  })

  it('include a node that first appeared late in a sampling interval', async () => {
    const history = openHistory()
    const both = [one('node/a', { load: 1 }), one('node/b', { load: 2 })]
    await history.record(START_MS, () => both.slice(0, 1))
    await history.record(START_MS + 5 * MINUTE_MS, () => both)

    const level = quarters
    expect(await valuesOf(history, START_MS + HOUR_MS, { level, of: 'node/b' })).toEqual({ 0: 2 })
  })

  it("return only the requested resource's metrics when they hold many resources", async () => {
    const history = openHistory()
    const load = (at: number, n: number) => (at * 7_919 + n) % 1_000
    const all = (at: number) =>
      Array.from({ length: 5_000 }, (_, n) => one(`node/${n}`, { load: load(at, n) }))

    for (const at of [0, 1]) await history.record(START_MS + at * MINUTE_MS, () => all(at))

    for (const n of [0, 17, 4_999]) {
      expect(await valuesOf(history, START_MS + HOUR_MS, { of: `node/${n}` })).toEqual({
        0: load(0, n),
        1: load(1, n),
      })
    }

    expect(await valuesOf(history, START_MS + HOUR_MS, { of: 'node/5000' })).toEqual({})
  })

  it('are accessible only to their owner', async () => {
    await tell(openHistory(), START_MS, START_MS + MINUTE_MS)
    expect((await stat(directory)).mode & 0o777).toBe(0o700)

    for (const name of await readdir(directory)) {
      expect((await stat(join(directory, name))).mode & 0o777).toBe(0o600)
    }
  })
})

describe('the metrics history, when file errors occur,', () => {
  const [now, first] = [START_MS + HOUR_MS, /-1m-/]
  /** The one file of minutes. */
  const file = async () =>
    join(directory, (await readdir(directory)).find((name) => first.test(name))!)

  it('loses only the last page if power fails at any byte of that page', async () => {
    await tell(openHistory(), START_MS, START_MS + 2 * MINUTE_MS)
    const path = await file()
    const before = (await stat(path)).size
    await tell(openHistory(), START_MS + 2 * MINUTE_MS, START_MS + 3 * MINUTE_MS)

    const other = (await readdir(directory)).find(
      (name) => first.test(name) && !path.endsWith(name),
    )!

    const page = await readFile(join(directory, other))
    for (let length = 0; length < page.length; length++) {
      await truncate(path, before)
      await appendFile(path, page.subarray(0, length))
      await rm(join(directory, other), { force: true })
      expect(await valuesOf(openHistory(), now), `${length} bytes`).toEqual({ 0: 0, 1: 1 })
    }

    // Some file systems give the file its length, and zeros.
    await truncate(path, before + 20)
    await appendFile(path, Buffer.alloc(4_096))
    await tell(openHistory(), START_MS + 5 * MINUTE_MS, START_MS + 6 * MINUTE_MS)
    expect(await valuesOf(openHistory(), now)).toEqual({ 0: 0, 1: 1, 5: 5 })
  })

  it('never returns a wrong value, whichever bit of a file is flipped', async () => {
    await tell(openHistory(), START_MS, START_MS + 4 * MINUTE_MS)
    const path = await file()
    const whole = await readFile(path)
    const metrics = { load: { 0: 0, 1: 1, 2: 2, 3: 3 }, errors: { 0: 7, 1: 7, 2: 7, 3: 7 } }
    for (let at = 0; at < whole.length; at += 3) {
      const damaged = Buffer.from(whole)
      damaged[at]! ^= 1 << (at % 8)
      await writeFile(path, damaged)

      for (const [name, told] of Object.entries(metrics)) {
        expect(told, `byte ${at}`).toMatchObject(await valuesOf(openHistory(), now, { name }))
      }
    }
  })

  it('leaves unrelated files and files of a newer format alone', async () => {
    const strange = ['2026-12-24T00-1m-00000000.readings-2', 'notes.txt']
    for (const name of strange) await writeFile(join(directory, name), 'x')
    const history = openHistory()
    await tell(history, START_MS, START_MS + DAY_MS, HOUR_MS)
    expect(await readdir(directory)).toEqual(expect.arrayContaining(strange))

    const names = (await history.files()).map(({ name }) => name)
    expect(names.filter((name) => strange.includes(name))).toEqual([])
  })

  it('pauses recording while the disk is nearly full, and resumes afterwards', async () => {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=2m', 'none', directory])

    try {
      const history = openHistory(join(directory, 'readings'))
      await tell(history, START_MS, START_MS + 2 * MINUTE_MS)
      await writeFile(join(directory, 'store'), Buffer.alloc(1_900_000))

      const full = tell(history, START_MS + 2 * MINUTE_MS, START_MS + 4 * MINUTE_MS)
      await expect(full).rejects.toThrow(
        /^metrics history is not being written: .* the last 204.8 KiB are reserved for/,
      )
      await rm(join(directory, 'store'))
      await tell(history, START_MS + 5 * MINUTE_MS, START_MS + 6 * MINUTE_MS)
      expect(await valuesOf(history, now)).toEqual({ 0: 0, 1: 1, 5: 5 })
    } finally {
      execFileSync('umount', ['-l', directory])
    }
  })

  it('fails the first write after its files are deleted, and then resumes recording', async () => {
    const history = openHistory()
    await tell(history, START_MS, START_MS + 2 * MINUTE_MS)
    for (const name of await readdir(directory)) await rm(join(directory, name))
    const next = tell(history, START_MS + 2 * MINUTE_MS, START_MS + 3 * MINUTE_MS)
    await expect(next).rejects.toThrow('ENOENT')
    await tell(history, START_MS + 3 * MINUTE_MS, START_MS + 5 * MINUTE_MS)
    expect(await valuesOf(history, now, { name: 'errors' })).toEqual({ 3: 7, 4: 7 })
  })

  it('retries writing if its directory is not available', async () => {
    const path = join(directory, 'readings')
    await writeFile(path, 'in the way')

    const history = openHistory(path)
    await expect(tell(history, START_MS, START_MS + 1)).rejects.toThrow('EEXIST')
    await rm(path)
    await tell(history, START_MS + MINUTE_MS, START_MS + 2 * MINUTE_MS)
    expect(await valuesOf(history, now)).toEqual({ 1: 1 })
  })
})

describe('setting the system clock', () => {
  it('back by an hour keeps the metrics samples that were already recorded', async () => {
    const history = openHistory()
    await tell(history, START_MS + 2 * HOUR_MS, START_MS + 2 * HOUR_MS + 2 * MINUTE_MS)
    await tell(history, START_MS + HOUR_MS, START_MS + HOUR_MS + 2 * MINUTE_MS)

    const all = { 60: 60, 61: 61, 120: 120, 121: 121 }
    expect(await valuesOf(history, START_MS + 3 * HOUR_MS)).toEqual(all)
    expect(await valuesOf(history, START_MS + 90 * MINUTE_MS)).toEqual({ 60: 60, 61: 61 })
  })

  it("temporarily wrong by years, in either direction, loses at most one file's time span of metrics history", async () => {
    const history = openHistory()
    const now = START_MS + 7 * DAY_MS
    await tell(history, START_MS, now, 2 * HOUR_MS)
    for (const wrong of [now + 3_650 * DAY_MS, 0]) await tell(history, wrong, wrong + MINUTE_MS)
    await tell(history, now, now + 1)

    const level = quarters
    const days = await valuesOf(history, now, { level, since: now - 7 * DAY_MS })
    expect(Object.keys(days).length).toBeGreaterThanOrEqual(6 * 12)
  })
})

describe('the disk usage of the metrics history', () => {
  /** Minutes in files of an hour with room for a few pages of many hosts. */
  const small = { ...minutes, spans: 100, mostBytes: 60_000 }
  const many = (at: number) =>
    Array.from({ length: 1_000 }, (_, n) => one(`node/${n}`, { load: Math.sin(at + n) }))

  const sizeOf = async (history: MetricsHistory) =>
    (await history.files()).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)

  it('is limited by deleting the oldest files first', async () => {
    const history = openHistory(directory, [small])
    for (let hour = 0; hour < 12; hour++) {
      await history.record(START_MS + hour * HOUR_MS, () => many(hour))
      expect(await sizeOf(history)).toBeLessThanOrEqual(small.mostBytes)
    }

    const now = START_MS + 12 * HOUR_MS
    const kept = Object.keys(await valuesOf(history, now, { level: small, of: 'node/1' }))
    expect(kept.length).toBeGreaterThan(1)
    expect(kept.at(-1)).toBe(String(11 * 60))
  })

  it("is limited even within the current file's time span, by refusing further writes", async () => {
    const history = openHistory(directory, [small, quarters])

    const hour = async () => {
      for (let at = 0; at < 60; at++) {
        await history.record(START_MS + at * MINUTE_MS, () => many(at))
      }
    }

    await expect(hour()).rejects.toThrow(
      /^per-1m metrics history would take .* the limit is 58.6 KiB$/,
    )
    expect(await valuesOf(history, START_MS + HOUR_MS, { of: 'node/1' })).toHaveProperty('0')
    await history.record(START_MS + 45 * MINUTE_MS, () => many(1)).catch(() => undefined)

    const other = { of: 'node/1', level: quarters }
    expect(await valuesOf(history, START_MS + HOUR_MS, other)).toHaveProperty('45')

    const minutesOnly = (await history.files()).filter(({ name }) => name.includes('-1m-'))
    const sizeBytes = minutesOnly.reduce((sum, file) => sum + file.sizeBytes, 0)
    expect(sizeBytes).toBeLessThanOrEqual(small.mostBytes)
    await history.record(START_MS + HOUR_MS, () => many(1))
  })
})

describe('a coordinator other than the leader', () => {
  let copies: string
  beforeEach(async () => {
    copies = await mkdtemp(join(tmpdir(), 'keelson-readings-'))
  })
  afterEach(() => rm(copies, { recursive: true }))

  it("copies the leader's metrics history, and can append to the copy", async () => {
    const [leader, standby] = [openHistory(), openHistory(copies)]
    await tell(leader, START_MS, START_MS + 3 * MINUTE_MS)
    await standby.copy(leader, START_MS + 3 * MINUTE_MS)
    await tell(leader, START_MS + 3 * MINUTE_MS, START_MS + 4 * MINUTE_MS)
    await standby.copy(leader, START_MS + 4 * MINUTE_MS)
    await tell(standby, START_MS + 6 * MINUTE_MS, START_MS + 7 * MINUTE_MS)

    const all = { 0: 0, 1: 1, 2: 2, 3: 3, 6: 6 }
    expect(await valuesOf(openHistory(copies), START_MS + HOUR_MS)).toEqual(all)

    // The first comes back, and learns what it has missed.
    const back = openHistory()
    await back.copy(standby, START_MS + 7 * MINUTE_MS)
    expect(await valuesOf(back, START_MS + HOUR_MS)).toEqual(all)
    expect((await back.files()).toSorted((a, b) => (a.name < b.name ? -1 : 1))).toEqual(
      (await standby.files()).toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    )
  })

  it('copies large history files in chunks, and skips files that it would not retain', async () => {
    const leader = openHistory()
    const at = START_MS + 10 * DAY_MS
    await tell(leader, START_MS, START_MS + 1)

    const noise = Array.from({ length: 15_000 }, (_, n) =>
      one(`node/${n}`, { load: Math.sin(n), errors: Math.cos(n) }),
    )

    await leader.record(at, () => noise)

    const asked: string[] = []
    const source = {
      files: leader.files,
      piece(name: string, offset: number) {
        asked.push(name)
        return leader.piece(name, offset)
      },
    }

    const own = { ...minutes, spans: 1 }
    const standby = openHistory(copies, [own])
    await standby.copy(source, at)
    expect(asked.length).toBeGreaterThan(2)
    expect(new Set(asked).size).toBe(1)

    const [copy] = await standby.files()
    expect(
      (await leader.files()).some(
        (file) => file.name === copy?.name && file.sizeBytes === copy.sizeBytes,
      ),
    ).toBe(true)
    await standby.copy(source, at)
    expect(await valuesOf(standby, at, { of: 'node/14999' })).toEqual({
      [10 * 24 * 60]: Math.sin(14_999),
    })
  })
})
