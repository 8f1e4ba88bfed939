/** Readings of last week, when the coordinator that wrote them is gone for good. */
import { readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { systemRng } from '@keelson/shared/runtime'
import { freePort } from '@keelson/shared/testing'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { startEtcd, type TestEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { createMetricsHistory } from '../../coordinator/src/telemetry/metrics-history/index.ts'
import { access, type Program, start, temporaryDirectory, until } from '../programs/index.ts'
import { execute } from './cluster.ts'

const QUARTER_MS = 15 * 60_000
const DAY_MS = 24 * 3_600_000

let directory: Awaited<ReturnType<typeof temporaryDirectory>>
let etcd: TestEtcd
let ports: readonly number[]
const programs: Program[] = []

const context = () => join(directory.path, 'config.yaml')
const keelson = (...args: string[]) => execute('keelson', args, { KEELSON_CONFIG: context() })
const readingsOf = (coordinator: number) => join(directory.path, String(coordinator), 'readings')

/** Starts one of two coordinators; the first one writes the context for both. */
function coordinate(coordinator: number): Program {
  const program = start('keelson-coordinator', [
    'run',
    '--data',
    join(directory.path, String(coordinator)),
    '--listen',
    `127.0.0.1:${ports[coordinator]}`,
    '--store',
    `etcd://${etcd.endpoint}`,
    '--servers',
    ports.map((port) => `127.0.0.1:${port}`).join(','),
    '--cli-context',
    coordinator === 0 ? context() : '',
    '--log-level',
    'warn',
    '--check',
  ])
  programs.push(program)
  return program
}

/** Resolves when so many coordinators are there and one leads. */
const untilThere = (count: number) =>
  until(`${count} coordinators`, async () => {
    const { code, json } = await keelson('cluster', 'status', '-o', 'json')
    return code === 0 && json().status.coordinators.length === count ? true : undefined
  })

beforeAll(async () => {
  directory = await temporaryDirectory()
  etcd = await startEtcd()
  ports = [await freePort(), await freePort()]
})
afterAll(async () => {
  await Promise.all(programs.map((program) => program.stop('SIGKILL')))
  await etcd?.[Symbol.asyncDispose]()
  await directory?.[Symbol.asyncDispose]()
})

it('are drawn after a failover, and after a restart of all coordinators', async () => {
  const first = coordinate(0)
  await access(context())
  const token = (await keelson('cluster', 'join-token', 'create', '-o', 'json')).json().token
  const tokenFile = join(directory.path, 'token')
  await writeFile(tokenFile, token, { mode: 0o600 })
  const host = ['--server', ports.map((port) => `127.0.0.1:${port}`).join(','), '--count', '1']
  const data = ['--data', join(directory.path, 'hosts'), '--join-token-file', tokenFile]
  programs.push(start('keelson-sim-agent', ['run', ...data, ...host, '--log-level', 'warn']))
  const { name, uid } = await until('the host', async () => {
    const { code, json } = await keelson('node', 'list', '-o', 'json')
    return code === 0 ? json().nodes[0]?.meta : undefined
  })

  // What it would have written, had it run last week.
  await first.stop()
  const history = createMetricsHistory(readingsOf(0), systemRng)
  // This day stays within the last seven even if midnight passes during the test.
  const begin = Math.floor(Date.now() / DAY_MS) * DAY_MS - 5 * DAY_MS
  const told = Array.from({ length: 96 }, (_, quarter) => quarter / 4)
  for (const [quarter, value] of told.entries())
    await history.record(begin + quarter * QUARTER_MS, () => [
      { of: `node/${uid}`, names: ['load.oneMinute'], numbers: [value] },
    ])

  const lastWeek = async () => {
    const ran = await keelson('node', 'readings', name, '--since', '7d', '-o', 'json')
    if (ran.code !== 0) return undefined
    const series = ran.json().series.find((one: { name: string }) => one.name === 'load.oneMinute')
    return series?.points
      .filter(({ time }: { time: string }) => Date.parse(time) < begin + DAY_MS)
      .map(({ value = 0 }: { value?: number }) => value)
  }
  const again = coordinate(0)
  await untilThere(1)
  expect(await lastWeek()).toEqual(told)

  const second = coordinate(1)
  await untilThere(2)
  // Minutes of last week are nobody's any more.
  const files = (await history.files()).filter(({ name: file }) => file.includes('-15m-'))
  expect(files).not.toEqual([])
  await until('the copies', async () => {
    const copies: readonly string[] = await readdir(readingsOf(1)).catch(() => [])
    const sizes = await Promise.all(
      files.map(async (file) => {
        const isThere = copies.includes(file.name)
        return isThere && (await stat(join(readingsOf(1), file.name))).size === file.sizeBytes
      }),
    )
    return sizes.every(Boolean) ? true : undefined
  })
  await again.stop('SIGKILL')
  await rm(join(directory.path, '0'), { recursive: true })
  expect(await until('the other one', lastWeek)).toEqual(told)

  await second.stop()
  coordinate(1)
  expect(await until('a start', lastWeek)).toEqual(told)
})
