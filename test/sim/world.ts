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
import { createMemoryDisk, type MemoryDisk, type Transaction } from '@keelson/coordinator/store'
import { KeelsonError } from '@keelson/shared/errors'
import { createLogger } from '@keelson/shared/logging'
import { type Rng, seededRng } from '@keelson/shared/runtime'
import { startInProcess, type Terms } from '../programs/in-process.ts'
import { createHost, type Originals, type SimulatedHost } from './host.ts'
import { createJournal, type Journal } from './journal.ts'
import { createNetwork, type Network } from './network.ts'
import { createVirtualClock, type VirtualClock } from './virtual-clock.ts'
import { createPeerNetwork } from './vms/migration.ts'

/** A world and the hands that change it. */
export interface World {
  readonly rng: Rng
  readonly drbd: 8 | 9
  /** Every tenth seed sits out idle time too, in which a late timer could do harm. */
  readonly waitsInFull: boolean
  readonly clock: VirtualClock
  readonly network: Network
  /** What connects the hosts' replicas. */
  readonly replication: FakeReplicationNetwork
  readonly disk: MemoryDisk
  /**
   * What a coordinator starts on; undefined while the store is lost. Only the nodes reach one that
   * runs on another disk than `disk`.
   */
  servedDisk: MemoryDisk | undefined
  /** What the store held when an older cluster state replaced it. */
  diskBeforeRestore?: MemoryDisk
  /** The nodes that have not been destroyed. */
  hosts: readonly SimulatedHost[]
  readonly destroyedNodes: readonly string[]
  /** Finds a destroyed node too. */
  host(node: string): SimulatedHost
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
  /** The longest time that a commit takes. */
  storeDelayMs: number
  readonly journal: Journal
  /** The violations so far, each once. */
  readonly problems: ReadonlySet<string>
  report(problem: string): void
  note(what: string): void
  /** Ends everything. */
  close(): Promise<void>
}

/** What a seed does not decide. */
export interface WorldOptions {
  /** Default: three to six. They are named n1, n2 and so on. */
  readonly nodes?: number
  /** Default: DRBD 9 in three worlds of four. */
  readonly drbd?: 8 | 9 | undefined
  /** Whether agents run VMs, images and backups too. */
  readonly hasAllDrivers?: boolean
  /** Whether pools can snapshot a volume that is in use. Default: on half of the nodes. */
  readonly supportsReflink?: boolean
  /** How fast DRBD resyncs. Default: 1 GiB/s. */
  readonly syncBytesPerSecond?: number
}

const UNSOUND = /(broken invariants|operations went astray|store is at |TypeError: )[^"]*/
const START_MS = Date.UTC(2030, 0, 1)
/** The second is what users get. The agent needs more repairs for the first. */
const DRBD_9_VERSIONS = ['9.2.19', '9.3.5']

/** Builds the world of a seed; nothing runs yet. */
export function createWorld(seed: number, options: WorldOptions = {}): World {
  const rng = seededRng(seed)
  const clock = createVirtualClock(START_MS)
  const disk = createMemoryDisk()
  const notes: { time: number; text: string }[] = []
  // Controllers and sessions only log an error, also that of a broken invariant.
  const log = createLogger({
    process: 'coordinator',
    level: 'warn',
    write(line) {
      const [problem] = UNSOUND.exec(line) ?? []
      if (problem) world.report(`unsound state: ${problem}`)
    },
  })

  let terms: Terms | undefined
  let incarnation = 0
  const network = createNetwork({ clock, rng, coordinator: () => terms?.current })

  // Some clusters have only what comes with Linux: two replicas, and no majorities.
  const drbd = options.drbd ?? (rng.next() < 0.25 ? 8 : 9)
  const moduleVersion = drbd === 8 ? '8.4.11' : DRBD_9_VERSIONS[seed % DRBD_9_VERSIONS.length]!
  const replication = createFakeReplicationNetwork({
    syncBytesPerSecond: options.syncBytesPerSecond,
    clock,
    rng,
    moduleVersion,
  })

  const storeFault = () =>
    rng.next() < world.storeFaults
      ? new KeelsonError('UNAVAILABLE', 'simulated failure of the store')
      : undefined

  const problems = new Set<string>()

  function report(problem: string): void {
    if (!problems.has(problem)) world.note(`PROBLEM ${problem}`)

    problems.add(problem)
  }

  /** Reads the store instead of the feed, which misses what a crashed coordinator committed. */
  function afterCommit({ operations }: Transaction): KeelsonError | undefined {
    for (const operation of operations) {
      if (operation.type !== 'put' || !operation.key.startsWith('event/')) continue

      const { message, reason, subject } = JSON.parse(operation.value).r
      world.note(`  ${reason} ${subject}: ${message}`)
    }

    return storeFault()
  }

  const world: World = {
    drbd,
    problems,
    report,
    journal: createJournal(report),
    storeDelayMs: 2,
    rng,
    waitsInFull: seed % 10 === 0,
    clock,
    network,
    replication,
    disk,
    servedDisk: disk,
    get destroyedNodes() {
      return hosts.filter((host) => !world.hosts.includes(host)).map(({ name }) => name)
    },
    host: (node) => hosts.find(({ name }) => name === node)!,
    history: () =>
      notes.map(({ text, time }) => `${String(time - START_MS).padStart(8)} ms  ${text}`),
    hosts: [],
    storeFaults: 0,
    get incarnation() {
      return incarnation
    },
    coordinator: () => (world.servedDisk === disk ? terms?.current : undefined),
    state() {
      try {
        return world.coordinator()?.().pipeline.state
      } catch {
        return undefined
      }
    },
    note(what) {
      notes.push({ time: clock.now(), text: what })
    },
    async startCoordinator() {
      if (terms) return

      const served = world.servedDisk
      if (!served) throw new KeelsonError('UNAVAILABLE', 'the store is lost')

      const started = await startInProcess({
        clock,
        rng,
        log,
        disk: served,
        store: {
          faults: { beforeCommit: storeFault, afterCommit },
          delay: { clock, delayMs: () => rng.next() * world.storeDelayMs },
        },
      })

      // The store may have been lost during the start.
      if (served !== world.servedDisk) {
        served.crash()
        void started.stop()
        throw new KeelsonError('UNAVAILABLE', 'the store is lost')
      }

      terms = started
      world.note('coordinator serves')
    },
    crashCoordinator() {
      if (!terms) return

      const dead = terms
      terms = undefined
      incarnation++
      world.servedDisk?.crash()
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
  const peers = createPeerNetwork(clock, rng, replication.isLinked)
  const count = options.nodes ?? 3 + Math.floor(rng.next() * 4)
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
      peers,
      hasAllDrivers: options.hasAllDrivers ?? false,
      supportsReflink: options.supportsReflink,
      journal: world.journal,
      note: world.note,
      report,
    }),
  )

  return Object.assign(world, { hosts })
}
