import { join } from 'node:path'
import { createEtcdClient, findLeader } from '@keelson/coordinator/store'
import {
  ListStoragePoolsRequest,
  StoragePoolPhase,
  StoragePoolServiceService,
} from '@keelson/shared/api'
import { type Channel, callUnary, createChannel } from '@keelson/shared/grpc'
import { freePort } from '@keelson/shared/testing'
import { type Cluster, createCluster } from '../programs/cluster.ts'
import { access, type Program, start, until } from '../programs/index.ts'
import { mountDisk } from './disk.ts'
import { type Cut, type Link, openLink } from './link.ts'
import { createWallClock } from './wall-clock.ts'

/** Where Debian has it. */
export const ETCD = '/usr/bin/etcd'

/** What faults are done to. */
export interface Victim {
  readonly name: string
  /** `kill -9`, and a new process when the returned function is called. */
  kill(): Promise<() => void>
  setPaused(paused: boolean): void
  /** Cuts a coordinator off from all of etcd; it still hears its clients. */
  setCut?(cut: Cut | undefined): void
  /** Sets a coordinator's clock this much ahead, or behind. */
  setClock?(aheadMs: number): Promise<void>
  /** Fills the disk of a member of etcd; the returned function mends disk and member. */
  fillDisk?(): Promise<() => Promise<void>>
}

/** Processor time of the cluster's programs. */
export interface CpuSeconds {
  readonly etcd: number
  readonly coordinators: number
  readonly hosts: number
}

export interface ChaosCluster extends AsyncDisposable {
  /** Calls whoever leads. */
  readonly channel: Channel
  /** "host:port" of the members of etcd. */
  readonly endpoints: readonly string[]
  readonly coordinators: readonly Victim[]
  readonly members: readonly Victim[]
  /** User and system time so far, in seconds; processes that were killed do not count. */
  cpuSeconds(): Promise<CpuSeconds>
  /** The coordinator that leads now, if etcd knows one. */
  leader(): Promise<Victim | undefined>
}

const HOSTS = 6
const COUNT = [0, 1, 2] as const

/**
 * Starts everything in `directory`, and makes a pool named "p" on every host. With `breakable`,
 * clocks and disks are some that can be set and filled, as far as this machine has them; with
 * `spread`, standbys take hosts as those of a large cluster do.
 */
export async function startChaosCluster(
  directory: string,
  { breakable = false, spread = false } = {},
): Promise<ChaosCluster> {
  const base = await freePort(9)
  const clientPort = (index: number) => base + index
  const peerUrl = (index: number) => `http://127.0.0.1:${base + 3 + index}`
  const serverPort = (index: number) => base + 6 + index
  const programs: Program[] = []

  const canMount = breakable && process.getuid?.() === 0
  const disks = canMount
    ? await Promise.all(COUNT.map((index) => mountDisk(join(directory, `disk-${index}`))))
    : []

  const clocks = breakable
    ? await Promise.all(COUNT.map((index) => createWallClock(join(directory, `clock-${index}`))))
    : []

  const startMember = (index: number) => {
    const url = `http://127.0.0.1:${clientPort(index)}`
    const data = join(disks[index]?.path ?? directory, `etcd-${index}`)
    return start(ETCD, [
      '--name',
      `e${index}`,
      '--data-dir',
      data,
      '--listen-client-urls',
      url,
      '--advertise-client-urls',
      url,
      '--listen-peer-urls',
      peerUrl(index),
      '--initial-advertise-peer-urls',
      peerUrl(index),
      '--initial-cluster',
      COUNT.map((one) => `e${one}=${peerUrl(one)}`).join(','),
      '--logger',
      'zap',
      '--log-level',
      'error',
    ])
  }

  const links: Link[][] = []
  for (const index of COUNT) {
    links[index] = await Promise.all(COUNT.map((member) => openLink(clientPort(member))))
  }

  const endpoints = COUNT.map((index) => `127.0.0.1:${clientPort(index)}`)
  const cluster = await createCluster({
    directory,
    coordinators: COUNT.map((index) => `127.0.0.1:${serverPort(index)}`),
    etcd: endpoints,
    flags: spread ? ['--spread-from=0'] : [],
    environment: (index) => clocks[index]?.environment ?? {},
    checksInvariants: false,
  })

  const startCoordinator = (index: number): Program => {
    // Each reaches etcd through links of its own, which can be cut.
    const store = links[index]!.map(({ port }) => `127.0.0.1:${port}`).join()
    return cluster.startCoordinator(index, `--store=etcd://${store}`)
  }

  const victim = (name: string, begin: () => Program): Victim => {
    let program = begin()
    const slot = programs.push(program) - 1
    return {
      name,
      async kill() {
        await program.stop('SIGKILL')

        return () => {
          program = begin()
          programs[slot] = program
        }
      },
      setPaused: (paused) => program.setPaused(paused),
    }
  }

  const members = COUNT.map((index): Victim => {
    const member = victim(`etcd ${index}`, () => startMember(index))
    const disk = disks[index]
    if (disk === undefined) return member
    return {
      ...member,
      async fillDisk() {
        const empty = await disk.fill()

        return async () => {
          await empty()

          // It ends when it cannot write, or is stuck.
          const restart = await member.kill()
          restart()
        }
      },
    }
  })

  const coordinators: Victim[] = []
  for (const index of COUNT) {
    const name = `coordinator ${index}`
    const clock = clocks[index]
    coordinators.push({
      ...victim(name, () => startCoordinator(index)),
      setCut(cut) {
        for (const link of links[index]!) link.setCut(cut)
      },
      ...(clock && { setClock: clock.set }),
    })

    // The first one leads first, and writes the context.
    if (index === 0) await cluster.untilServing()
  }

  const { authority, token } = await access(cluster.config)
  const channel = createChannel({
    servers: cluster.servers,
    authorityPem: authority,
    token,
    connectTimeoutMs: 1_000,
  })

  const etcd = await createEtcdClient({ endpoints })
  const hosts = await startHosts(cluster, channel)
  programs.push(hosts)
  return {
    channel,
    endpoints,
    coordinators,
    members,
    async cpuSeconds() {
      const sum = async (some: readonly Program[]) =>
        (await Promise.all(some.map((program) => program.cpuSeconds()))).reduce((a, b) => a + b)

      return {
        etcd: await sum(programs.slice(0, COUNT.length)),
        coordinators: await sum(programs.slice(COUNT.length, 2 * COUNT.length)),
        hosts: await hosts.cpuSeconds(),
      }
    },
    async leader() {
      const name = await findLeader(etcd).catch(() => undefined)
      const port = Number(name?.slice(name.lastIndexOf(':') + 1))
      return coordinators[COUNT.findIndex((index) => serverPort(index) === port)]
    },
    async [Symbol.asyncDispose]() {
      channel.close()
      etcd.close()
      await Promise.all(programs.map((program) => program.stop('SIGKILL')))
      for (const link of links.flat()) link.close()
      for (const disk of disks) disk.unmount()
    },
  }
}

async function startHosts(cluster: Cluster, channel: Channel): Promise<Program> {
  const program = cluster.startSimulatedNodes(HOSTS, '--ephemeral', '--log-level=error')
  const page = ListStoragePoolsRequest.fromPartial({})
  for (const node of await cluster.untilOnline(HOSTS)) {
    await callUnary(channel, StoragePoolServiceService.createStoragePool, {
      name: 'p',
      labels: {},
      dryRun: false,
      spec: {
        node,
        kind: 6,
        path: '/p',
        overcommitPercent: 1000,
        disks: [],
        wipe: false,
        cordoned: false,
      },
    })
  }

  await until('the pools', async () => {
    const { listStoragePools } = StoragePoolServiceService
    const { storagePools } = await callUnary(channel, listStoragePools, page)
    const isReady = storagePools.every(
      ({ status }) => status?.phase === StoragePoolPhase.STORAGE_POOL_PHASE_READY,
    )

    return isReady ? true : undefined
  })

  return program
}
