/**
 * Runs one simulated node: the real coordinator session, desired state store and reconciler with
 * their own identity, on fake storage and hardware. It can be powered off.
 */

import { chmod, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { ARCHIVE_DIRECTORY } from '@keelson/shared/archive'
import { openAddressBook } from '@keelson/shared/grpc'
import type { Logger } from '@keelson/shared/logging'
import { type HardwareInventory, RACK_LABEL } from '@keelson/shared/model'
import { type Clock, createSerialQueue, type KeyedQueue, type Rng } from '@keelson/shared/runtime'
import { AGENT_VERSION, type Agent, createAgent } from '../agent/index.ts'
import { createArchiveDirectory, withArchive } from '../connection/archive/index.ts'
import { createCredentials, createIdentityStore } from '../connection/identity/index.ts'
import type { SessionConsoles, SessionTransport } from '../connection/session/index.ts'
import { createGrpcTransport } from '../connection/transport/index.ts'
import { simulatedDrivers } from '../drivers/index.ts'
import { createDiskTaskStore } from '../hardware/disk-tools/index.ts'
import { createMemoryLedger, openFileLedger } from '../ledger/index.ts'
import type { CreateDriver } from '../reconcile/index.ts'
import type { FakeReplicationNetwork } from '../storage/drbd/index.ts'
import {
  createFakeDisk,
  createFakeStorage,
  type FakeDisk,
  rebootFakeDisk,
} from '../storage/pools/index.ts'
import type { FakeTransferNetwork } from '../storage/transfer/index.ts'
import { simulateConsoles } from './consoles.ts'
import { changesDisk, openPersistentFakeDisk, type PersistentFakeDisk } from './disk-file.ts'
import { simulateDiskTools } from './disk-tools.ts'
import { SIMULATED_OS, simulateHardware } from './hardware.ts'
import type { HardwareFault } from './hardware-faults.ts'
import type { SimulatedNodeName } from './options.ts'
import { simulateVmUsage } from './vm-usage.ts'
import { withSimulatedFill } from './volume-usage.ts'

export interface SimulatedNodeOptions extends SimulatedNodeName {
  /** The node's own directory. */
  readonly directory: string
  readonly servers: readonly string[]
  readonly joinToken: () => Promise<string | undefined>
  readonly poolBytes: number
  /** Keep disk and ledger in memory only. */
  readonly ephemeral: boolean
  /** Whether it can keep an archive of the commit log. Default: unless it is ephemeral. */
  readonly keepsArchive?: boolean
  /** Usual part of a thin volume that is written, in percent. */
  readonly writtenPercent: number
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Logger
  /** The replication network shared by all simulated nodes. */
  readonly replication: FakeReplicationNetwork
  /** Carries snapshots and offline moves; absent for a node that does not support them. */
  readonly transfers?: FakeTransferNetwork
  /** IP address for replication. */
  readonly address: string
  /** Limits how many nodes connect concurrently. */
  readonly doors: KeyedQueue
  /** Drivers for VMs and networks; simulated by default. */
  readonly itemDrivers?: readonly CreateDriver[]
  /** Consoles of real guests; by default they are simulated. */
  readonly consoles?: SessionConsoles
}

export interface SimulatedNodeState extends SimulatedNodeName {
  readonly power: 'on' | 'off'
  /** State of its session; empty without power. */
  readonly session: string
  readonly volumes: number
  /** In order of their commands. */
  readonly faults: readonly HardwareFault[]
}

export interface SimulatedNode extends SimulatedNodeName {
  state(): SimulatedNodeState
  /** Switches it on; nothing if it is. */
  start(): Promise<void>
  /** Cuts its power; nothing if it has none. */
  stop(): Promise<void>
  /** Something goes wrong with it, until it is mended. */
  injectFault(fault: HardwareFault): void
  mend(): void
}

interface Running {
  readonly agent: Agent
  readonly disk: FakeDisk
  /** Reports faults that have appeared or cleared. */
  look(): void
  off(): Promise<void>
}

/** Creates a node that is powered off. */
export function createSimulatedNode(options: SimulatedNodeOptions): SimulatedNode {
  const { name, rack } = options
  let running: Running | undefined
  const faults = new Set<HardwareFault>()
  const inTurn = createSerialQueue()

  return {
    name,
    rack,
    state: () => ({
      name,
      rack,
      power: running ? 'on' : 'off',
      session: running?.agent.status().session.state ?? '',
      volumes: running ? countVolumes(running.disk) : 0,
      faults: [...faults].sort(),
    }),
    start: () =>
      inTurn(async () => {
        running ??= await switchOn(options, faults)
      }),
    stop: () =>
      inTurn(async () => {
        await running?.off()
        running = undefined
      }),
    injectFault(fault) {
      faults.add(fault)
      running?.look()
    },
    mend() {
      faults.clear()
      running?.look()
    },
  }
}

function countVolumes(disk: FakeDisk): number {
  return [...disk.pools.values()].reduce((sum, pool) => sum + pool.volumes.size, 0)
}

function openDisk({
  ephemeral,
  directory,
  poolBytes,
}: SimulatedNodeOptions): Promise<PersistentFakeDisk> {
  if (!ephemeral) return openPersistentFakeDisk(join(directory, 'disk.bin'), poolBytes)

  const disk = createFakeDisk({ totalBytes: poolBytes })
  return Promise.resolve({ disk, save: () => Promise.resolve() })
}

async function switchOn(
  options: SimulatedNodeOptions,
  faults: ReadonlySet<HardwareFault>,
): Promise<Running> {
  const { name, rack, directory, servers, clock, rng } = options
  const log = options.log.child({ node: name })
  await mkdir(directory, { recursive: true, mode: 0o700 })
  await chmod(directory, 0o700)

  const bootedAt = clock.now()
  const hardware = simulateHardware(name, bootedAt)
  const { disk, save } = await openDisk(options)
  rebootFakeDisk(disk)

  const kernel = options.replication.host(name, disk)
  kernel.powerOn()

  let running: Agent | undefined
  let inventory = hardware.inventoryWith(faults, bootedAt)
  let tell: () => void = () => undefined
  const replication = kernel.createDriver({
    onChange() {
      running?.replan()
      save().catch((error) => log.error({ err: error }, 'the simulated disk is not kept'))
    },
    afterCall: save,
  })

  const ledger = options.ephemeral
    ? createMemoryLedger(name)
    : await openFileLedger({ path: join(directory, 'ledger.json'), node: name })

  const addressBook = openAddressBook(servers, join(directory, 'coordinators'))
  const credentials = createCredentials({
    addressBook,
    store: createIdentityStore(directory, rng),
    node: name,
    servers,
    labels: { [RACK_LABEL]: rack },
    joinToken: options.joinToken,
    heldCluster: () => ledger.current()?.clusterId ?? '',
    clock,
    rng,
    log,
  })

  const transport = createGrpcTransport({ addressBook, node: name, servers, credentials })
  const queued = throughDoors(transport, options.doors, name)
  const { keepsArchive = !options.ephemeral } = options
  const archive = createArchiveDirectory(join(directory, ARCHIVE_DIRECTORY), name)
  const { cpuCount, memoryBytes } = hardware
  const useOf = simulateVmUsage()
  const storage = createFakeStorage({
    disk,
    clock,
    afterCall: (call) => (changesDisk(call) ? save() : undefined),
  })

  const agent = createAgent({
    node: name,
    facts: {
      agentVersion: AGENT_VERSION,
      capabilities: ['file', 'drbd', 'kvm'],
      bootId: rng.uuid(),
      os: SIMULATED_OS,
      simulated: true,
      cpuCount,
      memoryBytes,
      replication: { address: options.address, ...replication.abilities },
      ...(options.transfers && { transferAddress: options.address }),
    },
    transfers: options.transfers?.transport(name, disk),
    ledger,
    replication,
    driver: withSimulatedFill(storage, {
      percent: options.writtenPercent,
      isFilled: () => faults.has('fill'),
    }),
    abilities: { poolKinds: new Set(['FILE', 'FILE_THIN', 'LVM_THIN']), replication: true },
    disks: simulateDiskTools(inventory, createDiskTaskStore(join(directory, 'disk-tasks'), clock)),
    itemDrivers: options.itemDrivers ?? simulatedDrivers({ node: name, links: linksOf(inventory) }),
    consoles:
      options.consoles ??
      simulateConsoles(() => ledger.current()?.items ?? [], { clock, node: name }),
    transport: keepsArchive ? withArchive(queued, { disk: archive, clock, log }) : queued,
    inventory(onChange) {
      tell = onChange
      return {
        current: () => inventory,
        readings: () => ({
          ...hardware.allMetrics(clock.now(), bootedAt, faults),
          ...useOf(ledger.current()?.items ?? [], clock.now()),
        }),
        stop: async () => undefined,
      }
    },
    clock,
    rng,
    log,
  })

  running = agent
  void agent.ended.then((error) => {
    if (error) log.error({ err: error }, 'the agent has ended')
  })

  return {
    agent,
    disk,
    look() {
      inventory = hardware.inventoryWith(faults, clock.now())
      tell()
      agent.replan()
    },
    async off() {
      kernel.powerOff()
      await Promise.all([agent.stop(), credentials.stop()])
      transport.close()
    },
  }
}

function linksOf({ sections }: HardwareInventory): readonly string[] {
  const nics = sections.find((section) => section.name === 'nics')
  return nics?.facts?.links.map(({ name }) => name) ?? []
}

/** Hundreds of handshakes at once would only make each other late. */
function throughDoors(
  transport: SessionTransport,
  doors: KeyedQueue,
  name: string,
): SessionTransport {
  return { connect: (signal) => doors.run(name, () => transport.connect(signal)) }
}
