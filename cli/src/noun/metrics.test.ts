import { afterAll, beforeAll, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster, NOW_MS } from '../testing/index.ts'

const HOUR_MS = 3_600_000
const clock = { now: () => NOW_MS, after: () => ({ cancel: () => undefined }) }

let cluster: FakeCluster
const asked: object[] = []
beforeAll(async () => {
  cluster = await createFakeCluster()
  cluster.services = {
    resources: {
      async getResourceReadings(request) {
        asked.push(request)
        const points = [100, 99, 1].map((hours) => ({
          time: new Date(NOW_MS - hours * HOUR_MS),
          value: hours * 2 ** 30,
        }))

        return { intervalSeconds: 900, series: [{ name: 'allocatedBytes', points }] }
      },
    },
  }
})
afterAll(() => cluster.close())

it.each([
  ['volume metrics show data --since 7d', { kind: 'volume', name: 'data', periodSeconds: 604_800 }],
  ['pool metrics show n1/fast', { kind: 'pool', name: 'n1/fast', periodSeconds: 3_600 }],
  ['vm metrics show web --filter cpu', { kind: 'vm', name: 'web', nameFilter: 'cpu' }],
  ['node metrics show n1', { kind: 'node', name: 'n1' }],
])('the command "%s" requests the metrics of the named resource', async (line, expectedRequest) => {
  const { code, stderr } = await cluster.run(line, { clock })
  expect([code, stderr]).toEqual([0, ''])
  expect(asked.at(-1)).toMatchObject(expectedRequest)
})

it('a sparkline fits a week of samples into one terminal line, keeping gaps and peaks', async () => {
  const { stdout } = await cluster.run('volume metrics show data --since 7d', { clock })
  const [, row = ''] = stdout.split('\n')
  expect(row).toMatch(/^allocatedBytes +1GiB +1GiB +100GiB +·+█+·+▁·*$/)
  expect(row.split(' ').at(-1)?.length).toBe(96)
})
