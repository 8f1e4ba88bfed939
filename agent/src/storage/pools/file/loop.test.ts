import { describe, expect, it } from 'vitest'
import { describeWrites, parseWriteCounters, type WriteCounters } from './loop.ts'

const loop = { path: '/dev/loop3' }
// 17 fields as of Linux 6.18: reads, writes, in flight, times, discards, flushes.
const STAT = '  100  0 800  5  42  1  336  9  0  20  14  3  0 24  0  2  1\n'

describe('the write counters of a device', () => {
  it("are parsed from the device's stat file in sysfs", () => {
    expect(parseWriteCounters(STAT)).toEqual({
      writeCount: 42,
      writtenBytes: 336 * 512,
      discardCount: 3,
      inFlightCount: 0,
    })
  })

  const quiet: WriteCounters = parseWriteCounters(STAT)
  it.each<[string, WriteCounters | undefined, RegExp | undefined]>([
    ['report no activity if two samples are equal', quiet, undefined],
    [
      'report a write if the write count rose between two samples',
      { ...quiet, writeCount: 43 },
      /^1 writes of 0 B and 0 discards/,
    ],
    [
      'report a discard if the discard count rose between two samples',
      { ...quiet, discardCount: 4 },
      /0 writes of 0 B and 1 discards/,
    ],
    [
      'report activity if a request is still in flight at the second sample',
      { ...quiet, inFlightCount: 1 },
      /1 requests under way$/,
    ],
    [
      'cannot rule out writes if the second sample is missing, as when I/O accounting is off',
      undefined,
      /was detached or stopped counting/,
    ],
  ])('%s', (_, after, expected) => {
    const found = describeWrites(loop, quiet, after)
    if (expected === undefined) expect(found).toEqual([])
    else expect(found).toEqual([expect.stringMatching(expected)])
  })
})
