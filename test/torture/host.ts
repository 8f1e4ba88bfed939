/** A coordinator and a local agent that the torture test kills and immediately restarts. */

import { mkdir, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { StoragePoolServiceService } from '@keelson/shared/api'
import type { Rng } from '@keelson/shared/runtime'
import { createCluster } from '../programs/cluster.ts'
import { access, connect, type PlainClient, type Program, until } from '../programs/index.ts'

/** What can be killed. */
export type Victim = 'coordinator' | 'agent'

export interface TortureHost extends AsyncDisposable {
  readonly client: PlainClient
  /** Directory of the pool. */
  readonly pool: string
  /** Directory of the device links. */
  readonly devices: string
  /** Files with volume data. */
  dataFiles(): Promise<string[]>
  /** SIGKILL now, and a new process a moment later. */
  kill(victim: Victim): Promise<void>
  /** Makes sure that both processes run. */
  calm(): void
}

/** Starts both programs and makes a pool named "torture". */
export async function startHost(directory: string, rng: Rng): Promise<TortureHost> {
  const pool = join(directory, 'pool')
  const devices = join(directory, 'devices')
  await mkdir(pool)

  const cluster = await createCluster({ directory, checksInvariants: false })
  const run: Record<Victim, () => Program> = {
    coordinator: cluster.startCoordinator,
    agent: () => cluster.startAgent('torture', `--device-dir=${devices}`),
  }

  const programs: Partial<Record<Victim, Program>> = { coordinator: run.coordinator() }
  await cluster.untilServing()
  programs.agent = run.agent()
  await cluster.untilOnline(1)

  const { server, authority, token } = await access(cluster.config)
  const client = connect(server, authority, token)
  await client.call(StoragePoolServiceService.createStoragePool, {
    name: 'torture',
    labels: {},
    dryRun: false,
    spec: {
      node: 'torture',
      kind: 6,
      path: pool,
      overcommitPercent: 1000,
      disks: [],
      wipe: false,
      cordoned: false,
    },
  })
  await until('the pool', async () => {
    const { storagePool } = await client.call(StoragePoolServiceService.getStoragePool, {
      name: 'torture',
      node: '',
    })

    return storagePool?.status?.phase === 2 ? true : undefined
  })

  return {
    client,
    pool,
    devices,
    async dataFiles() {
      const entries = await readdir(pool, { recursive: true, withFileTypes: true })
      return entries
        .filter((entry) => entry.isFile() && entry.parentPath.endsWith('/volumes'))
        .map((entry) => entry.name)
        .filter((name) => name.endsWith('.img'))
    },
    async kill(victim) {
      await programs[victim]?.stop('SIGKILL')
      await delay(rng.next() * 50)
      programs[victim] = run[victim]()
    },
    calm() {
      for (const victim of ['coordinator', 'agent'] as const) {
        if (!programs[victim]?.running) programs[victim] = run[victim]()
      }
    },
    async [Symbol.asyncDispose]() {
      client.close()
      await cluster[Symbol.asyncDispose]()
    },
  }
}
