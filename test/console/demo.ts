/** Runs `make demo` with sample resources for browser tests. */
import { execFile, execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { freePort } from '@keelson/shared/testing'
import { start, temporaryDirectory, until } from '../programs/index.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
/** The demo offers metrics this far above its port. */
const METRICS_OFFSET = 30
const HOSTS = 24
/** The first start waits for hosts that share a busy machine. */
const START_MS = 240_000

/** A demo that runs. */
export interface Demo extends AsyncDisposable {
  /** Context of the command line. */
  readonly config: string
  /** Where Prometheus finds its metrics, "host:port". */
  readonly metrics: string
  /** What a command prints, with what may have spaces after it; raises what it says on failure. */
  keelson(line: string, ...more: readonly string[]): Promise<string>
  /** Injects or repairs a fault on a simulated node, such as "stop sim-a-01". */
  simulate(line: string): Promise<void>
  /** Ends the coordinator as a fault would; it is started again after a second. */
  killCoordinator(): void
}

/** Starts it with machines of two tenants, each with a network, and volumes. */
export async function startDemo(): Promise<Demo> {
  execFileSync(process.execPath, ['console/build.ts'], { cwd: ROOT })
  const directory = await temporaryDirectory()
  const port = await freePort(METRICS_OFFSET + 1)
  const config = join(directory.path, 'config.yaml')
  const env = { ...process.env, KEELSON_CONFIG: config }
  const call = async (program: string, args: readonly string[]) =>
    (await promisify(execFile)(join(ROOT, program), args, { env })).stdout

  const keelson: Demo['keelson'] = (line, ...more) => call('keelson', [...line.split(' '), ...more])
  const running = start('deploy/local/run', [directory.path, String(port), '--sim'])
  await until(
    `${HOSTS} hosts with pools`,
    async () => {
      const pools = await keelson('pool list -o name --timeout 5s').catch(() => '')
      return pools.trim().split('\n').length >= HOSTS || undefined
    },
    START_MS,
  )

  for (const tenant of ['atlas', 'borealis']) {
    await keelson(`tenant create ${tenant}`)
    await keelson(`network create ${tenant}-lan --subnet 10.1.0.0/24 --tenant ${tenant}`)
  }

  await keelson(
    'vm create atlas-db --count 3 --cpu 16 --memory 64GiB --disk 100GiB,name=data,replicas=3 --tenant atlas --spread atlas-db:rack:1 --network atlas-lan',
  )
  await keelson(
    'vm create borealis-web --count 4 --cpu 4 --memory 16GiB --disk 40GiB,name=root,replicas=2 --tenant borealis --network borealis-lan',
  )
  await keelson('volume create events --size 200GiB --replicas 2')
  return {
    config,
    keelson,
    metrics: `127.0.0.1:${port + METRICS_OFFSET}`,
    async simulate(line) {
      const [command = '', host = ''] = line.split(' ')
      await call('keelson-sim-agent', [command, host, '--data', join(directory.path, 'sim')])
    },
    killCoordinator: () =>
      void execFileSync('pkill', [
        '-KILL',
        '-f',
        `coordinator/src/.* run --data ${directory.path}`,
      ]),
    async [Symbol.asyncDispose]() {
      await running.stop()
      await directory[Symbol.asyncDispose]()
    },
  }
}
