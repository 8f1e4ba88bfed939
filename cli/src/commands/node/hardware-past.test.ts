import { SectionTimeline } from '@keelson/shared/api'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { sparkline } from '../../noun/index.ts'
import { timestamp } from '../../output/index.ts'
import { createFakeCluster, type FakeCluster, NOW_MS } from '../../testing/index.ts'

const HOUR_MS = 3_600_000
const clock = { now: () => NOW_MS, after: () => ({ cancel: () => undefined }) }
const ago = (hours: number) => new Date(NOW_MS - hours * HOUR_MS)

/** A module that was changed three hours ago, while the host was away for an hour. */
const memory = SectionTimeline.fromPartial({
  section: 'memory',
  since: ago(240),
  parts: { 'memory slot A2': '32 GiB' },
  changes: [
    {
      part: 'memory slot A2',
      before: '64 GiB',
      after: '32 GiB',
      lastSeenAt: ago(4),
      firstSeenAt: ago(3),
    },
  ],
})

const cpu = SectionTimeline.fromPartial({ section: 'cpu', since: ago(2), parts: { SMT: 'on' } })

let cluster: FakeCluster
let asked: object[]
beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())
beforeEach(() => {
  asked = []
  cluster.services = {
    nodes: {
      async getHardwareHistory(request) {
        asked.push(request)
        return { sections: [memory, cpu] }
      },
      async getReadings(request) {
        asked.push(request)
        const points = [3, 1].map((hours) => ({ time: ago(hours), value: 2 ** 30 * hours }))
        return { intervalSeconds: 900, series: [{ name: 'memory.freeBytes', points }] }
      },
    },
  }
})

const run = (line: string) => cluster.run(line, { clock })

describe("a node's hardware history", () => {
  it('lists the changes with their times', async () => {
    const { stdout } = await run('node hardware show n1 --history --since 30d --section memory')
    expect(stdout.trimEnd().split('\n').at(-1)).toBe(
      `${timestamp(ago(3))}  memory slot A2  64 GiB → 32 GiB`,
    )
    expect(asked).toEqual([{ node: 'n1', sections: ['memory'], since: ago(30 * 24) }])
    const wide = await run('node hardware show n1 --history -o wide')
    expect(wide.stdout).toContain(`64 GiB → 32 GiB  ${timestamp(ago(4))}\n`)
  })

  it('--diff compares past with present hardware, and skips sections whose history does not go back far enough', async () => {
    const { stderr, stdout } = await run('node hardware show n1 --diff @yesterday')
    expect(stdout).toBe('PART            THEN    NOW\nmemory slot A2  64 GiB  32 GiB\n')
    expect(stderr).toContain(`skipped cpu: its history starts at ${timestamp(ago(2))}`)

    const same = await run('node hardware show n1 --diff @1h')
    expect(same.stdout).toBe(`the hardware of n1 is the same as at ${timestamp(ago(1))}\n`)

    const unknown = await run('node hardware show n1 --diff @30d')
    expect(unknown.code).toBe(7)
    expect(unknown.stderr).toContain(`its history starts at ${timestamp(ago(240))}`)
  })

  it('shows metrics, with a sparkline where there are samples', async () => {
    const { stdout } = await run('node hardware show n1 --metrics --since 4h')
    const [, row = ''] = stdout.split('\n')
    expect(row).toMatch(/^memory\.freeBytes +1GiB +1GiB +3GiB +·+█·{7}▁····$/)
    expect(asked).toEqual([{ node: 'n1', nameFilter: '', periodSeconds: 14_400 }])
  })

  it.each([
    ['--history --metrics', 'use only one of --diff, --history and --metrics'],
    ['--since 1d', '--since requires --history or --metrics'],
    ['--diff @soon', '"soon" is not a time'],
  ])('"node hardware show" refuses the flags %s with a usage error', async (flags, problem) => {
    const { code, stderr } = await run(`node hardware show n1 ${flags}`)
    expect([code, stderr]).toEqual([2, expect.stringContaining(problem)])
  })
})

describe('a sparkline', () => {
  it.each([
    [[0, 7, undefined, 3.5], '▁█·▅'],
    [[5, 5], '▁▁'],
    [[undefined], '·'],
  ])('draws the values %j as %s', (values, line) => expect(sparkline(values)).toBe(line))
})
