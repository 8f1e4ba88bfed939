/** One real coordinator, one real agent on real loop devices, and the real command line. */

import { mkdir, readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { startCluster } from '../programs/cluster.ts'
import { execute, type Ran } from '../programs/execute.ts'
import { type Program, temporaryDirectory } from '../programs/index.ts'

export { NO_LIBVIRT } from '../programs/cluster.ts'
export { execute, type Ran }

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/** The cluster of a test file. */
export interface EndToEnd extends AsyncDisposable {
  readonly directory: string
  readonly port: number
  readonly node: string
  /** Runs `./keelson …` with this cluster's context. */
  keelson(...args: string[]): Promise<Ran>
  /** Runs any program of the root with an environment of its own. */
  run(program: string, args: readonly string[], env?: Record<string, string>): Promise<Ran>
  coordinator: Program
  agent: Program
  startCoordinator(): Program
  startAgent(): Program
  /** Detaches every loop device of a pool directory, as a reboot does. */
  detachLoops(directory: string): Promise<number>
}

/**
 * Starts everything and waits until the node is online. The programs are those in `programs`, which
 * is the root unless told; the agent gets more flags if there are any.
 */
export async function startEndToEnd(
  programs: string = ROOT,
  agentFlags: readonly string[] = [],
): Promise<EndToEnd> {
  await using starting = new AsyncDisposableStack()
  const { path: directory } = starting.use(await temporaryDirectory())
  starting.defer(async () => void (await detachLoops(directory)))

  const cluster = starting.use(await startCluster({ directory, programs }))

  const node = 'e2e'
  const startAgent = (): Program =>
    cluster.startAgent(node, '--label=topology.kubernetes.io/rack=r1', ...agentFlags)

  const agent = startAgent()
  await cluster.untilOnline(1)

  const started = starting.move()
  return {
    directory,
    port: Number(cluster.servers[0]!.split(':')[1]),
    node,
    keelson: cluster.keelson,
    run: (program, args, env = {}) => execute(program, args, env),
    coordinator: cluster.coordinators[0]!,
    agent,
    startCoordinator: cluster.startCoordinator,
    startAgent,
    detachLoops,
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  }
}

/** Detaches the loop devices of all files below a directory, and counts them. */
export async function detachLoops(directory: string): Promise<number> {
  let count = 0
  for (const name of await readdir('/sys/block')) {
    if (!name.startsWith('loop')) continue

    const file = await readFile(`/sys/block/${name}/loop/backing_file`, 'utf8').catch(() => '')
    if (!file.startsWith(`${directory}/`)) continue

    await execute('/usr/sbin/losetup', ['-d', `/dev/${name}`], {})
    count++
  }

  return count
}

export async function poolDirectory(cluster: EndToEnd, name: string): Promise<string> {
  const path = join(cluster.directory, name)
  await mkdir(path, { recursive: true })
  return path
}
