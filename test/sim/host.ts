/** A simulated host: a real agent over a fake disk that outlives it. */

import { type Agent, createAgent } from '@keelson/agent/agent'
import {
  createMemoryArchiveDisk,
  type MemoryArchiveDisk,
  withArchive,
} from '@keelson/agent/connection/archive'
import { createMemoryLedger, type Ledger } from '@keelson/agent/ledger'
import { simulateBridges } from '@keelson/agent/networks/bridges'
import { networkModule } from '@keelson/agent/networks/ovn'
import type { DriverContext } from '@keelson/agent/reconcile'
import type { FakeReplicationNetwork, FakeReplicationNode } from '@keelson/agent/storage/drbd'
import {
  createFakeDisk,
  createFakeStorage,
  type FakeCall,
  type FakeContent,
  type FakeDisk,
  type FakeVolume,
  rebootFakeDisk,
  writeFakeVolume,
} from '@keelson/agent/storage/pools'
import type { FakeTransferNetwork } from '@keelson/agent/storage/transfer'
import type { Command } from '@keelson/coordinator/kinds'
import { type Admission, enrollNodeCommand } from '@keelson/coordinator/kinds'
import { KeelsonError } from '@keelson/shared/errors'
import { createLogger } from '@keelson/shared/logging'
import type { Clock, Rng } from '@keelson/shared/runtime'
import { createBgpDriver } from '../../agent/src/networks/bgp/driver.ts'
import { createFakeBird, type FakeBird } from './bird.ts'
import { findDevice } from './devices.ts'
import { dataDrivers, SPARE_DISK_TOOLS, spareDiskInventory } from './drivers.ts'
import type { Journal } from './journal.ts'
import type { Network } from './network.ts'
import { type Promotions, watchPromotions } from './promotions.ts'
import type { PeerNetwork } from './vms/migration.ts'
import { createVmNode, type VmNode } from './vms/node.ts'

/** The data that a transfer must preserve, by uid, across all hosts. */
export interface Originals {
  /** The latest content of each unreplicated volume. */
  readonly volumes: Map<string, FakeContent>
  /** Each snapshot as its hosts took it. */
  readonly snapshots: Map<string, readonly FakeContent[]>
}

/** What a host is made of. */
export interface HostOptions {
  readonly name: string
  readonly rack: string
  readonly clock: Clock
  readonly rng: Rng
  readonly network: Network
  /** What connects the hosts' replicas. */
  readonly replication: FakeReplicationNetwork
  readonly transfers: FakeTransferNetwork
  readonly originals: Originals
  /** Whether the agent runs VMs, images and backups too. */
  readonly hasAllDrivers: boolean
  readonly supportsReflink: boolean | undefined
  readonly peers: PeerNetwork
  readonly journal: Journal
  readonly note: (what: string) => void
  readonly report: (problem: string) => void
}

/** A host of a world. */
export interface SimulatedHost {
  readonly name: string
  readonly disk: FakeDisk
  /** Its copy of the commit log. */
  archive: MemoryArchiveDisk
  /** The host's replicated devices, whether its agent runs or not. */
  readonly replicated: FakeReplicationNode
  /** Chance that a call to the disk fails, before or after its effect. */
  diskFaults: number
  /** The longest time that a call to a pool takes. */
  poolDelayMs: number
  /** The pool has no space for volumes, snapshots or writes to unreplicated volumes. */
  isPoolFull: boolean
  readonly promotions: Promotions
  readonly vms: VmNode
  /** Whether its agent has a session and the latest desired state. */
  isConnected(): boolean
  /** Erases the system disk of a node that is off. The pools keep their data. */
  eraseSystem(): void
  /** The command that lets the host in. */
  enrollment(admission: Admission): Command
  /** Starts the agent; nothing if it runs. */
  start(): void
  /** As `kill -9` of the agent. */
  crash(): void
  /** The host loses power: the agent and every device are gone, the disk stays. */
  reboot(): void
  /** The node loses power and never starts again. */
  destroy(): void
  /** Its bridges: "name port port". */
  bridges(): Promise<string[]>
  readonly bird: FakeBird
  /** What the agent is doing, for the story of a failed run. */
  story(): string
  /** Removes the newest snapshot's data. Returns its uid, or undefined if there is none. */
  loseSnapshot(): string | undefined
  /** Data that was written to a volume and is not on it any more, and snapshots that changed. */
  lostData(): string[]
}

interface Running {
  agent?: Agent
  alive: boolean
}

/** Network devices that every host has; the first one leads to the coordinator. */
export const DEVICES = ['eno1', 'eno2', 'eno3', 'eno4'] as const

const DISK_BYTES = 2 ** 44
const CALL_MS = 50
const MARK = 'marked'
/** One in so many power cuts strikes during a write to the archive. */
const TORN_EVERY = 2

/** A host without a running agent. */
export function createHost(options: HostOptions): SimulatedHost {
  const { name, clock, rng, network, note, originals } = options
  const log = createLogger({ process: 'agent', level: 'silent' })
  const supportsReflink = options.supportsReflink ?? rng.next() < 0.5
  const disk = createFakeDisk({ totalBytes: DISK_BYTES, supportsReflink })
  const replicated = options.replication.host(name, disk)
  let ledger: Ledger = createMemoryLedger(name)
  const bridges = simulateBridges(DEVICES)
  const bird = createFakeBird()

  /** The uids of the volumes that have been written to. */
  const marked = new Set<string>()

  /** What each snapshot held when it was taken, by uid. */
  const taken = new Map<string, FakeContent>()
  let boots = 1
  let isDestroyed = false
  let writes = 0
  let running: Running | undefined

  const host: SimulatedHost = {
    name,
    disk,
    archive: createMemoryArchiveDisk(),
    replicated,
    diskFaults: 0,
    poolDelayMs: CALL_MS,
    isPoolFull: false,
    promotions: watchPromotions(name, options.replication, replicated),
    vms: createVmNode({
      ...options,
      replicated,
      bootId: () => `${name}-${boots}`,
      findDevice: (volume) => findDevice(host, volume),
    }),
    isConnected: () => running?.agent?.cluster.isCoordinatorConnected() ?? false,
    eraseSystem() {
      ledger = createMemoryLedger(name)
      host.archive = createMemoryArchiveDisk()
      disk.prepared.clear()
      disk.replication?.clear()
      host.vms.erase()
    },
    enrollment: (admission) =>
      enrollNodeCommand(admission, {
        node: name,
        labels: { 'topology.kubernetes.io/rack': options.rack },
        joinTokenId: TOKEN_ID,
        joinSecretSha256: TOKEN_HASH,
        machineKeySha256: `machine of ${name}`,
      }),
    start() {
      if (running || isDestroyed) return

      const own: Running = { alive: true }
      const driver = createFakeStorage({ disk, clock, beforeCall, afterCall })

      async function beforeCall({ method, uid }: FakeCall): Promise<void> {
        await fault(host.poolDelayMs)
        if (!host.isPoolFull) return

        const isNewVolume = method === 'ensureVolume' && volumes().every((one) => one.uid !== uid)
        if (isNewVolume || method === 'createSnapshot') {
          throw new KeelsonError('RESOURCE_EXHAUSTED', 'the pool is full')
        }
      }

      const listPool: typeof driver.listPool = async (pool, call) => {
        const found = await driver.listPool(pool, call)
        return host.isPoolFull ? { ...found, state: { ...found.state, freeBytes: 0 } } : found
      }

      function afterCall({ method, uid }: FakeCall): Promise<void> {
        if (method === 'createSnapshot' && !taken.has(uid)) {
          for (const pool of disk.pools.values()) {
            const snapshot = pool.snapshots.get(uid)
            if (!snapshot) continue

            taken.set(uid, snapshot.content)
            if (pool.volumes.get(snapshot.state.volumeUid)?.unlinked) continue

            originals.snapshots.set(uid, [
              ...(originals.snapshots.get(uid) ?? []),
              snapshot.content,
            ])
          }
        }

        if (method === 'removeSnapshot') taken.delete(uid)

        // What was let go of may come back empty: a replica that moved away and joins again.
        if (method === 'removeVolume') marked.delete(uid)
        return fault()
      }

      const replication = replicated.createDriver({
        onChange: () => own.alive && own.agent?.replan(),
        beforeCall: () => fault(),
        afterCall: () => fault(),
      })

      async function fault(delayMs = CALL_MS): Promise<void> {
        await new Promise<void>((resolve) => clock.after(rng.next() * delayMs, resolve))
        if (!own.alive) throw new KeelsonError('CANCELLED', 'the agent is dead')

        if (rng.next() < host.diskFaults) {
          host.promotions.noteDiskFailure()
          throw new KeelsonError('UNAVAILABLE', 'simulated failure of the disk')
        }
      }

      const address = `198.18.0.${name.slice(1)}`
      const inventory = options.hasAllDrivers ? spareDiskInventory(name) : undefined
      own.agent = createAgent({
        node: name,
        facts: {
          agentVersion: 'sim',
          capabilities: ['file', 'drbd', 'kvm', ...host.vms.capabilities],
          bootId: `${name}-${boots}`,
          os: 'simulated',
          simulated: true,
          cpuCount: 8,
          memoryBytes: 2 ** 36,
          replication: { address, ...replication.abilities },
          transferAddress: address,
        },
        ledger: {
          ...ledger,
          async recordMade(items) {
            await fault()
            await ledger.recordMade(items)
            await fault()
          },
        },
        driver: { ...driver, listPool },
        replication,
        transfers: options.transfers.transport(name, disk),
        itemDrivers: [
          () => bridges,
          networkModule.simulated!({ node: name, links: DEVICES }),
          ...(options.hasAllDrivers
            ? [host.vms.driver(() => own.alive), ...dataDrivers(host, options.journal)]
            : [(context: DriverContext) => createBgpDriver(bird, context)]),
        ],
        disks: inventory && SPARE_DISK_TOOLS,
        abilities: { replication: true, poolKinds: new Set(['FILE', 'FILE_THIN']) },
        transport: withArchive(network.transport(name), { disk: host.archive, clock, log }),
        inventory: () => ({
          current: () => inventory,
          readings: () => undefined,
          stop: async () => undefined,
        }),
        clock,
        rng,
        log,
      })
      running = own
      note(`agent of ${name} runs`)
    },
    crash() {
      if (!running) return

      running.alive = false
      void running.agent?.stop()
      running = undefined
      network.disconnect(name)
      if (!options.hasAllDrivers) mark()

      note(`agent of ${name} crashed`)
    },
    destroy() {
      host.crash()
      host.vms.powerOff()
      replicated.powerOff()
      isDestroyed = true
      note(`${name} is destroyed`)
    },
    reboot() {
      host.crash()
      host.vms.powerOff()
      replicated.powerOff()
      rebootFakeDisk(disk)
      if (boots % TORN_EVERY === 0) host.archive.tear()

      replicated.powerOn()
      boots++
      note(`${name} rebooted`)
    },
    bird,
    async bridges() {
      const seen = [...bridges.list().values()]
      return seen.flatMap(({ bridge }) =>
        bridge ? [[bridge.name, ...bridge.ports.map((port) => port.name)].join(' ')] : [],
      )
    },
    story: () => (running ? JSON.stringify(running.agent?.status()) : 'the agent does not run'),
    loseSnapshot() {
      const found = [...disk.pools.values()].flatMap((pool) =>
        [...pool.snapshots.keys()].map((uid) => ({ pool, uid })),
      )

      const loss = found.at(-1)
      loss?.pool.snapshots.delete(loss.uid)
      if (loss) note(`${name} lost snapshot ${loss.uid}`)
      return loss?.uid
    },
    lostData: () => [
      ...volumes()
        .filter(isStale)
        .map((volume) => `${name}: ${volume.name} lacks its last write`),
      ...volumes()
        .filter(({ uid, content }) => marked.has(uid) && content.get(0) !== MARK)
        .map((volume) => `${name}: ${volume.name} has lost its data`),
      ...[...disk.pools.values()]
        .flatMap((pool) => [...pool.snapshots.values()])
        .filter(
          ({ state, content }) =>
            content !== taken.get(state.uid) ||
            !originals.snapshots.get(state.uid)?.includes(content),
        )
        .map(({ state }) => `${name}: snapshot ${state.name} is not what was taken`),
    ],
  }

  function volumes() {
    return [...disk.pools.values()].flatMap((pool) => [...pool.volumes.values()])
  }

  function isStale({ content, uid, unlinked }: FakeVolume): boolean {
    return !unlinked && content !== (originals.volumes.get(uid) ?? content)
  }

  /** Writes a permanent marker and a new counter value to every attached, unreplicated volume. */
  function mark(): void {
    for (const volume of volumes().filter(({ attached, backing }) => attached && !backing)) {
      if (volume.unlinked || isStale(volume)) continue
      if (!marked.has(volume.uid)) writeFakeVolume(volume, 0, MARK)

      marked.add(volume.uid)
      writeFakeVolume(volume, MARK.length, `write ${++writes}`)
      originals.volumes.set(volume.uid, volume.content)
    }
  }

  return host
}

/** The join token of every simulated world. */
export const TOKEN_ID = 'sim'
/** A placeholder for the hash of the token's secret, which the simulation never checks. */
export const TOKEN_HASH = 'simulated'
