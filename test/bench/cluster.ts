/** Starts a coordinator and a process of simulated nodes for benchmarks. */

import { setTimeout as delay } from 'node:timers/promises'
import {
  ClusterServiceService,
  CreateVolumeRequest,
  ListNodesRequest,
  ListVolumesRequest,
  NodeServiceService,
  StoragePoolServiceService,
  VolumeServiceService,
} from '@keelson/shared/api'
import { createCluster } from '../programs/cluster.ts'
import {
  access,
  connect,
  type PlainClient,
  type Program,
  temporaryDirectory,
  until,
} from '../programs/index.ts'
import type { Note } from './figures.ts'
import { rate } from './measure.ts'
import { type PauseWatch, watchPauses } from './pauses.ts'

/** A cluster under measurement. */
export interface BenchCluster extends AsyncDisposable {
  readonly client: PlainClient
  /** Leads an admin to it. */
  readonly access: Awaited<ReturnType<typeof access>>
  /** The same as a context file for the CLI. */
  readonly contextFile: string
  /** Makes what is missing to so many volumes; what earlier measurements made stays. */
  fill(volumes: number): Promise<void>
  /** Resident memory of the coordinator, in MiB. */
  memoryMib(): Promise<number>
  /** User and system time so far, in seconds. */
  cpuSeconds(): Promise<{ readonly coordinator: number; readonly hosts: number }>
  /** Processor time of the thread that decides, in seconds. */
  threadSeconds(): Promise<number>
  readonly longestPause: PauseWatch['longest']
  /** Waits until every volume is made and the processes rest. */
  quiet(): Promise<void>
  /** Measures listing, restart and memory with about `volumes` volumes. */
  report(volumes: number, note: Note): Promise<void>
}

/** A request for a small volume of one replica. */
export function createVolume(name: string): CreateVolumeRequest {
  const spec = { sizeBytes: 16n * 1024n * 1024n, replicas: 1 }
  return CreateVolumeRequest.fromPartial({ name, spec })
}

/** Asking costs the coordinator, too. */
const ASK_MS = 50

/** Starts a coordinator and `hosts` simulated hosts with a pool each. */
export async function startCluster(
  hosts: number,
  flags: readonly string[] = [],
): Promise<BenchCluster> {
  const temporary = await temporaryDirectory()
  const directory = temporary.path
  const pauses = watchPauses(directory)
  const cluster = await createCluster({
    directory,
    flags,
    environment: pauses.environment,
    checksInvariants: false,
  })

  const contextFile = cluster.config
  let coordinator = cluster.startCoordinator()
  const { server, authority, token } = await access(contextFile)
  const client = connect(server, authority, token)
  const answers = () =>
    client.call(ClusterServiceService.getClusterStatus, {}).then(
      ({ status }) => status,
      () => undefined,
    )

  await cluster.untilServing()

  const sim = cluster.startSimulatedNodes(hosts, '--racks=25', '--pool-size=100TiB', '--ephemeral')
  await until(
    `${hosts} hosts online`,
    async () => ((await answers())?.counts['nodes.online'] === BigInt(hosts) ? true : undefined),
    300_000,
  )
  await createPools(client)
  await until(
    'all pools ready',
    async () => ((await answers())?.counts['pools.ready'] === BigInt(hosts) ? true : undefined),
    120_000,
  )

  async function quiet(): Promise<void> {
    await until(
      'every volume to be made',
      async () => {
        const counts = (await answers())?.counts
        if (counts && (counts.volumes ?? 0n) === (counts['volumes.ready'] ?? 0n)) return true
        return delay(ASK_MS, undefined)
      },
      300_000,
    )
  }

  return {
    access: { authority, server, token },
    contextFile,
    client,
    fill: (volumes) => fill(client, volumes, quiet, answers),
    quiet,
    cpuSeconds: async () => ({
      coordinator: await coordinator.cpuSeconds(),
      hosts: await sim.cpuSeconds(),
    }),
    threadSeconds: () => coordinator.threadSeconds(),
    longestPause: pauses.longest,
    memoryMib: async () => (await coordinator.residentBytes()) / 2 ** 20,
    async report(volumes, note) {
      await fill(client, volumes, quiet, answers)
      const pages = await rate(1, 3_000, () =>
        client.call(
          VolumeServiceService.listVolumes,
          ListVolumesRequest.fromPartial({ pageSize: 500 }),
        ),
      )

      const [list, again] = ['volume list, page of 500', 'restart after kill -9 to serving']
      const less = { better: 'lower' } as const
      note({ name: list, value: pages.p50Ms, unit: 'ms', goal: 50, ...less })

      // After the restart hosts are busy coming back.
      await idle(coordinator, sim, note)
      await coordinator.stop('SIGKILL')

      const began = performance.now()
      coordinator = cluster.startCoordinator()
      await until('the coordinator to serve again', answers)
      note({ name: again, value: performance.now() - began, unit: 'ms', goal: 5_000, ...less })
    },
    async [Symbol.asyncDispose]() {
      client.close()
      await sim.stop()
      await coordinator.stop()
      await temporary[Symbol.asyncDispose]()
    },
  }
}

async function createPools(client: PlainClient): Promise<void> {
  let pageToken = ''

  do {
    const page = await client.call(
      NodeServiceService.listNodes,
      ListNodesRequest.fromPartial({ pageSize: 1000, pageToken }),
    )

    await Promise.all(
      page.nodes.map((node) =>
        client.call(StoragePoolServiceService.createStoragePool, {
          name: 'local',
          labels: {},
          dryRun: false,
          spec: {
            node: node.meta!.name,
            kind: 6,
            path: '/pool',
            overcommitPercent: 0,
            disks: [],
            wipe: false,
            cordoned: false,
          },
        }),
      ),
    )
    pageToken = page.nextPageToken
  } while (pageToken !== '')
}

/** Creates what is missing to `volumes`; what earlier measurements made stays. */
async function fill(
  client: PlainClient,
  volumes: number,
  quiet: () => Promise<void>,
  answers: () => Promise<{ counts: Record<string, bigint> } | undefined>,
): Promise<void> {
  let count = Number((await answers())?.counts.volumes ?? 0n)
  for (let batch = 0; count < volumes; batch++) {
    const size = Math.min(64, volumes - count)
    const requests = Array.from({ length: size }, (_, at) => createVolume(`f${batch}-${at}`))
    await client.call(VolumeServiceService.batchCreateVolumes, { requests })
    count += size
  }

  await quiet()
}

/** What the coordinator costs when nothing happens. */
async function idle(coordinator: Program, sim: Program, note: Note): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, 10_000))
  const [before, simBefore] = [await coordinator.cpuSeconds(), await sim.cpuSeconds()]
  await new Promise((resolve) => setTimeout(resolve, 15_000))

  const percent = ((await coordinator.cpuSeconds()) - before) * (100 / 15)
  const simPercent = ((await sim.cpuSeconds()) - simBefore) * (100 / 15)
  const residentMib = (await coordinator.residentBytes()) / 2 ** 20
  const less = { better: 'lower' } as const
  note({ name: 'coordinator at rest, CPU', value: percent, unit: '%', ...less })
  note({ name: 'simulated hosts at rest, CPU', value: simPercent, unit: '%', ...less })
  note({ name: 'coordinator at rest, memory', value: residentMib, unit: 'MiB', ...less })
}
