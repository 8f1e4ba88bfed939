/**
 * A whole cluster in one process: the real coordinator core on the memory store, real agents
 * (session, ledger, reconciler) over fake disks, a simulated network, and virtual time. Everything
 * that happens follows from the seed.
 */

import {
  createFakeReplicationNetwork,
  type FakeReplicationNetwork,
} from '@keelson/agent/storage/drbd'
import { createFakeTransferNetwork } from '@keelson/agent/storage/transfer'
import type { CurrentTerm } from '@keelson/coordinator/api'
import type { StateView } from '@keelson/coordinator/state'
import { createMemoryDisk, type MemoryDisk, openMemoryStore } from '@keelson/coordinator/store'
import { KeelsonError } from '@keelson/shared/errors'
import { createLogger } from '@keelson/shared/logging'
import { type Rng, seededRng } from '@keelson/shared/runtime'
import { DEFAULT_LIMITS, startTerms, type Terms } from '../../coordinator/src/server/terms.ts'
import { createHost, type Originals, type SimulatedHost } from './host.ts'
import { createNetwork, type Network } from './network.ts'
import { createVirtualClock, type VirtualClock } from './virtual-clock.ts'

/** A world and the hands that change it. */
export interface World {
  readonly rng: Rng
  /** Every tenth seed sits out idle time too, in which a late timer could do harm. */
  readonly waitsInFull: boolean
  readonly clock: VirtualClock
  readonly network: Network
  /** What connects the hosts' replicas. */
  readonly replication: FakeReplicationNetwork
  readonly disk: MemoryDisk
  /** The nodes that have not been destroyed. */
  hosts: readonly SimulatedHost[]
  /** The cluster state; undefined while no coordinator serves. */
  state(): StateView | undefined
  /** The notes and the cluster's events, oldest first. */
  history(): string[]
  /** The present term; undefined while no coordinator runs. */
  coordinator(): CurrentTerm | undefined
  /** Counts coordinator processes: a reply of an earlier one never reached anybody. */
  readonly incarnation: number
  startCoordinator(): Promise<void>
  /** As `kill -9`: what was not durable is lost, and no reply leaves any more. */
  crashCoordinator(): void
  /** Chance that a transaction hits a store that fails before or after it became durable. */
  storeFaults: number
  note(what: string): void
  /** Ends everything. */
  close(): Promise<void>
}

const START_MS = Date.UTC(2030, 0, 1)

/** Builds the world of a seed; nothing runs yet. */
export function createWorld(seed: number): World {
  const rng = seededRng(seed)
  const clock = createVirtualClock(START_MS)
  const disk = createMemoryDisk()
  const notes: { time: number; text: string }[] = []
  const log = createLogger({ process: 'coordinator', level: 'silent' })
  let terms: Terms | undefined
  let incarnation = 0
  const network = createNetwork({ clock, rng, coordinator: () => terms?.current })

  // Some clusters have only what comes with Linux: two replicas, and no majorities.
  const moduleVersion = rng.next() < 0.25 ? '8.4.11' : '9.2.19'
  const replication = createFakeReplicationNetwork({ clock, rng, moduleVersion })

  const storeFault = () =>
    rng.next() < world.storeFaults
      ? new KeelsonError('UNAVAILABLE', 'simulated failure of the store')
      : undefined

  const world: World = {
    rng,
    waitsInFull: seed % 10 === 0,
    clock,
    network,
    replication,
    disk,
    history() {
      const events = [...(world.state()?.events.values() ?? [])].map(
        ({ message, reason, subject, time }) => ({
          time,
          text: `  ${reason} ${subject}: ${message}`,
        }),
      )
      return [...notes, ...events]
        .sort((a, b) => a.time - b.time)
        .map(({ text, time }) => `${String(time - START_MS).padStart(8)} ms  ${text}`)
    },
    hosts: [],
    storeFaults: 0,
    get incarnation() {
      return incarnation
    },
    coordinator: () => terms?.current,
    state() {
      try {
        return terms?.current().pipeline.state
      } catch {
        return undefined
      }
    },
    note(what) {
      notes.push({ time: clock.now(), text: what })
    },
    async startCoordinator() {
      if (terms) return
      const started = await startTerms({
        clock,
        rng,
        log,
        limits: DEFAULT_LIMITS,
        checked: true,
        openStore: async () => ({
          store: openMemoryStore(disk, {
            faults: { beforeCommit: storeFault, afterCommit: storeFault },
            delay: { clock, delayMs: () => rng.next() * 2 },
          }),
        }),
        createAuthority: async () => ({ certificatePem: 'simulated', privateKeyPem: 'simulated' }),
      })
      terms = started
      world.note('coordinator serves')
    },
    crashCoordinator() {
      if (!terms) return
      const dead = terms
      terms = undefined
      incarnation++
      disk.crash()
      network.disconnect()
      void dead.stop()
      world.note('coordinator crashed')
    },
    async close() {
      for (const host of world.hosts) host.crash()
      network.disconnect()
      await terms?.stop()
      terms = undefined
    },
  }
  const transfers = createFakeTransferNetwork(clock, 2 ** 32)
  const originals: Originals = { volumes: new Map(), snapshots: new Map() }
  const count = 3 + Math.floor(rng.next() * 4)
  const hosts = Array.from({ length: count }, (_, index) =>
    createHost({
      name: `n${index + 1}`,
      rack: `r${(index % 3) + 1}`,
      clock,
      rng,
      network,
      transfers,
      originals,
      replication,
      note: world.note,
    }),
  )
  return Object.assign(world, { hosts })
}
