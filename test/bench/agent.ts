/** Benchmarks a local agent: time to the first report, and idle memory and CPU. */

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { ClusterServiceService, NodeServiceService } from '@keelson/shared/api'
import { startCluster } from '../programs/cluster.ts'
import { access, connect, start, until } from '../programs/index.ts'
import type { Note } from './figures.ts'
import { median, timed } from './measure.ts'
import { ROOT } from './versions.ts'

const SECTIONS = 8
const STARTS = 5
const REST_MS = Number(process.env.BENCH_REST_MS ?? 45_000)

/** Measures the executable that hosts run, with a real coordinator. */
export async function benchAgent(note: Note): Promise<void> {
  await using cluster = await startCluster({ checksInvariants: false })
  const { directory } = cluster
  const { server, authority, token } = await access(cluster.config)
  const client = connect(server, authority, token)
  const status = () =>
    client.call(ClusterServiceService.getClusterStatus, {}).then(
      (response) => response.status,
      () => undefined,
    )

  const packed = execFileSync(join(ROOT, 'deploy/pack-agent'), { encoding: 'utf8' }).trim()

  // As after a boot: of a file that has just been written the kernel maps far more than is used.
  execFileSync('sync', [packed])
  execFileSync('dd', [`if=${packed}`, 'iflag=nocache', 'count=0', 'status=none'])

  const run = (node: string) =>
    start(packed, [
      'run',
      '--data',
      join(directory, node),
      '--server',
      server,
      '--node',
      node,
      '--join-token-file',
      join(directory, 'token'),
      '--log-level',
      'warn',
    ])

  const hardwareOf = (node: string) => () =>
    client.call(NodeServiceService.getNodeHardware, { node, sections: [] }).then(
      ({ hardware }) => ((hardware?.sections.length ?? 0) >= SECTIONS ? true : undefined),
      () => undefined,
    )

  const [startsMs, loadsMs]: [number[], number[]] = [[], []]
  for (let round = 0; round < STARTS; round++) {
    const began = performance.now()
    const early = run(`start-${round}`)
    await until('the first report', hardwareOf(`start-${round}`))
    startsMs.push(performance.now() - began)
    await early.stop()
    loadsMs.push(await timed(() => execFileSync(packed, ['--version'])))
  }

  const agent = run('bench')
  await until('the first report', hardwareOf('bench'))

  const less = { better: 'lower' } as const
  const name = 'agent start to full hardware report'
  note({ name, value: median(startsMs), unit: 'ms', goal: 400, ...less })
  note({ name: 'of that, to load Node and the code', value: median(loadsMs), unit: 'ms', ...less })

  // V8 tidies up after a start, for up to 17 s.
  await new Promise((resolve) => setTimeout(resolve, 20_000))

  // That the early ones have left is written down, too, and is none of this agent's doing.
  const haveLeft = async () => Number((await status())?.counts['nodes.offline']) === STARTS
  await until('the early ones to be offline', async () => (await haveLeft()) || undefined)

  const [cpu, revision] = [await agent.cpuSeconds(), (await status())!.revision]
  await new Promise((resolve) => setTimeout(resolve, REST_MS))

  const percent = (((await agent.cpuSeconds()) - cpu) * 100_000) / REST_MS
  const residentMib = (await agent.residentBytes()) / 2 ** 20
  const caused = Number((await status())!.revision - revision)
  note({ name: 'agent at rest, CPU', value: percent, unit: '%', goal: 0.5, ...less })
  note({ name: 'agent at rest, memory', value: residentMib, unit: 'MiB', goal: 72, ...less })
  note({ name: 'agent at rest, transactions caused', value: caused, unit: '', ...less })
  client.close()
  await agent.stop()
}
