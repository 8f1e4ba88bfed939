/** Builds a cluster of real processes for a test or benchmark, and stops them with its scope. */
import { writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { NodePhase } from '@keelson/shared/api'
import { type Services, servicesOf } from '@keelson/shared/client'
import { isCode } from '@keelson/shared/errors'
import { createChannel } from '@keelson/shared/grpc'
import { freePort } from '@keelson/shared/testing'
import { execute, type Ran } from './execute.ts'
import { access, type Program, programPath, start, temporaryDirectory, until } from './processes.ts'

const ROOT = resolve(import.meta.dirname, '../..')
const POLL_INTERVAL_MS = 250

/** Keeps a test's agent away from any libvirt that this machine runs. */
export const NO_LIBVIRT = 'qemu+unix:///system?socket=/nonexistent'

type Environment = Readonly<Record<string, string>>

/** The default is one coordinator with the embedded store, on a free loopback port. */
export interface ClusterOptions {
  /** The number of coordinators, or their addresses. Several need `etcd`. */
  readonly coordinators?: number | readonly string[]
  /** The endpoints of the store. */
  readonly etcd?: readonly string[]
  /** For every coordinator. */
  readonly flags?: readonly string[]
  /** For every coordinator, or for each by its index. */
  readonly environment?: Environment | ((index: number) => Environment)
  /** Whether coordinators check the invariants after each transaction; the default is yes. */
  readonly checksInvariants?: boolean
  /** Holds all data, and is kept. The default is a temporary directory. */
  readonly directory?: string
  /** The directory with the programs; the default is this checkout. */
  readonly programs?: string
}

/** Flags that are passed to a method override the defaults. Starting again keeps the data. */
export interface Cluster extends AsyncDisposable {
  readonly directory: string
  /** The CLI's context file, which coordinator 0 writes. */
  readonly config: string
  readonly servers: readonly string[]
  /** A path in the cluster's directory. */
  path(...names: string[]): string
  /** The data directory of a coordinator. */
  dataOf(index: number): string
  /** Runs the CLI as the administrator. */
  keelson(...args: string[]): Promise<Ran>
  startCoordinator(index?: number, ...flags: string[]): Program
  /** Waits for a leader, and creates the join token that nodes need before they start. */
  untilServing(): Promise<string>
  /** Starts a real agent, with its data in `agent`. */
  startAgent(node: string, ...flags: string[]): Program
  /** Starts the nodes sim-a-01, sim-b-01, … in three racks, with their data in `sim`. */
  startSimulatedNodes(count: number, ...flags: string[]): Program
  /** Returns the names of the online nodes once there are so many. */
  untilOnline(count: number): Promise<string[]>
}

/** A cluster with a leader. */
export interface StartedCluster extends Cluster {
  /** The processes of the first start. */
  readonly coordinators: readonly Program[]
  readonly joinToken: string
}

/** Starts the coordinators, with the first as the leader. Nodes can then join. */
export async function startCluster(options: ClusterOptions = {}): Promise<StartedCluster> {
  await using onFailure = new AsyncDisposableStack()
  const cluster = onFailure.use(await createCluster(options))

  const leader = cluster.startCoordinator()
  const joinToken = await cluster.untilServing()
  const standbys = cluster.servers.slice(1).map((_, index) => cluster.startCoordinator(index + 1))

  onFailure.move()
  return { ...cluster, coordinators: [leader, ...standbys], joinToken }
}

/** Reserves the ports and the directory, for a test that starts each coordinator itself. */
export async function createCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const { coordinators = 1, programs = ROOT } = options
  const servers =
    typeof coordinators === 'number' ? await freeAddresses(coordinators) : coordinators

  const cleanup = new AsyncDisposableStack()
  const directory = options.directory ?? cleanup.use(await temporaryDirectory()).path
  const path = (...names: string[]): string => join(directory, ...names)
  const dataOf = (index: number): string => path(index > 0 ? `coordinator-${index}` : 'coordinator')
  const config = path('config.yaml')
  const joinFlags = [`--server=${servers.join()}`, `--join-token-file=${path('token')}`]

  function run(name: string, flags: string[], environment?: Environment): Program {
    const program = start(
      programPath(name, programs),
      ['run', '--log-level=warn', ...flags],
      environment,
    )

    // A graceful stop would wait for an etcd that the test has paused or killed.
    return cleanup.adopt(program, () => program.stop(options.etcd ? 'SIGKILL' : 'SIGTERM'))
  }

  return {
    config,
    dataOf,
    directory,
    path,
    servers,
    keelson: (...args) => execute(join(programs, 'keelson'), args, { KEELSON_CONFIG: config }),

    startCoordinator(index = 0, ...flags) {
      const own = [`--data=${dataOf(index)}`, `--listen=${servers[index]}`]
      if (index === 0) own.push(`--cli-context=${config}`)

      const all = [...own, ...commonFlags(options, servers), ...flags]
      const { environment } = options
      const variables = typeof environment === 'function' ? environment(index) : environment
      return run('keelson-coordinator', all, variables)
    },

    async untilServing() {
      const { token } = await pollApi(config, 'a leader', (api) => api.cluster.createJoinToken())
      await writeFile(path('token'), token, { mode: 0o600 })
      return token
    },

    startAgent(node, ...flags) {
      const own = [`--data=${path('agent')}`, `--node=${node}`, `--libvirt-uri=${NO_LIBVIRT}`]
      return run('keelson-agent', [...own, ...joinFlags, ...flags])
    },

    startSimulatedNodes(count, ...flags) {
      const own = [`--data=${path('sim')}`, `--count=${count}`]
      return run('keelson-sim-agent', [...own, ...joinFlags, ...flags])
    },

    untilOnline: (count) =>
      pollApi(config, `${count} online nodes`, async (api) => {
        const { nodes } = await api.nodes.listNodes()
        const online = nodes.filter(({ status }) => status?.phase === NodePhase.NODE_PHASE_ONLINE)
        return online.length === count ? online.map(({ meta }) => meta!.name) : undefined
      }),

    [Symbol.asyncDispose]: () => cleanup.disposeAsync(),
  }
}

async function freeAddresses(count: number): Promise<string[]> {
  const first = await freePort(count)
  return Array.from({ length: count }, (_, index) => `127.0.0.1:${first + index}`)
}

function commonFlags(options: ClusterOptions, servers: readonly string[]): string[] {
  const { checksInvariants = true, etcd, flags = [] } = options
  return [
    ...(checksInvariants ? ['--check'] : []),
    ...(etcd ? [`--store=etcd://${etcd.join()}`, `--servers=${servers.join()}`] : []),
    ...flags,
  ]
}

/** Polling with the CLI would start a process for each attempt. */
async function pollApi<T>(
  config: string,
  what: string,
  ask: (api: Services) => Promise<T | undefined>,
): Promise<T> {
  const { authority, server, token } = await access(config)
  const channel = createChannel({ servers: [server], authorityPem: authority, token })
  const api = servicesOf({ channel, onInterruption: () => undefined, timeoutMs: 120_000 })

  try {
    return await until(what, () => ask(api).catch(ignoreUnavailable), undefined, POLL_INTERVAL_MS)
  } finally {
    channel.close()
  }
}

function ignoreUnavailable(error: unknown): undefined {
  if (!isCode(error, 'UNAVAILABLE')) throw error
}
