/** Wall time of CLI commands, compared with `node -e 0`. */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { startCluster } from './cluster.ts'
import type { Note } from './figures.ts'
import { median, timed } from './measure.ts'

const KEELSON = join(import.meta.dirname, '../../keelson')
const NODES = 3
const RUNS = 21
const COMMANDS = [
  { name: '--help', args: ['--help'], goal: 2.5 },
  { name: 'completion of a noun', args: ['__complete', 'no'], goal: 2.5 },
  { name: 'completion of a verb', args: ['__complete', 'node', 'l'], goal: 2.5 },
  { name: 'node list', args: ['node', 'list'], goal: 5 },
]

/** Medians of alternating runs, after one run that fills the caches. */
export async function benchCli(note: Note): Promise<void> {
  await using cluster = await startCluster(NODES)
  // Variables such as NODE_EXTRA_CA_CERTS slow down every start of Node and flatter the ratio.
  const env = { PATH: process.env.PATH, KEELSON_CONFIG: cluster.contextFile }
  const run = (file: string, args: string[]) => timed(() => execFileSync(file, args, { env }))
  for (const { name, args, goal } of COMMANDS) {
    await run(KEELSON, args)
    const commandMs: number[] = []
    const nodeMs: number[] = []
    for (let index = 0; index < RUNS; index++) {
      commandMs.push(await run(KEELSON, args))
      nodeMs.push(await run(process.execPath, ['-e', '0']))
    }

    note({
      name: `CLI: ${name}`,
      value: median(commandMs),
      peer: median(nodeMs),
      goal,
      unit: 'ms',
      better: 'lower',
    })
  }

  await benchDeadCoordinator(note, cluster.access.server, (servers) =>
    run(KEELSON, ['node', 'list', '--server', servers]),
  )
}

/** A command whose first coordinator never answers, compared with one that names the leader. */
async function benchDeadCoordinator(
  note: Note,
  leader: string,
  timeCommand: (servers: string) => Promise<number>,
): Promise<void> {
  const silent = createServer((socket) => socket.on('error', () => {}).resume())
  await once(silent.listen(0, '127.0.0.1'), 'listening')

  const dead = `127.0.0.1:${(silent.address() as AddressInfo).port}`

  const withDeadMs: number[] = []
  const directMs: number[] = []
  for (let index = 0; index < RUNS; index++) {
    withDeadMs.push(await timeCommand(`${dead},${leader}`))
    directMs.push(await timeCommand(leader))
  }

  silent.close()

  note({
    name: 'CLI: node list with a dead coordinator',
    value: median(withDeadMs),
    peer: median(directMs),
    unit: 'ms',
    better: 'lower',
  })
}
