/** Benchmarks what the state archive adds to an order, and how long a recovery from it takes. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { readLedgerFile } from '@keelson/agent/ledger'
import { createSimulatedNode } from '@keelson/agent/sim'
import { createFakeReplicationNetwork } from '@keelson/agent/storage/drbd'
import { DEFAULT_ARCHIVE_LIMITS } from '@keelson/coordinator/nodes/archive'
import { sealPosition } from '@keelson/coordinator/nodes/dispatch'
import { positionOf } from '@keelson/coordinator/state'
import {
  createMemoryDisk,
  openLmdbStore,
  openMemoryStore,
  restoreBackup,
  writeBackup,
} from '@keelson/coordinator/store'
import {
  type ArchiveKey,
  archiveKeyOf,
  createLogTail,
  createSealer,
  readArchiveDirectory,
  replayArchives,
  takeCheckpoint,
} from '@keelson/coordinator/store/archive'
import { createPipeline, loadState } from '@keelson/coordinator/store/commit'
import { RunPolicy, VirtualMachinePhase } from '@keelson/shared/api'
import { ARCHIVE_LOG_FILE, ARCHIVE_NODE_FILE } from '@keelson/shared/archive'
import { servicesOf } from '@keelson/shared/client'
import { assert } from '@keelson/shared/errors'
import { createChannel } from '@keelson/shared/grpc'
import { createLogger } from '@keelson/shared/logging'
import { createKeyedQueue, systemClock, systemRng } from '@keelson/shared/runtime'
import { startCluster } from '../programs/cluster.ts'
import { access, temporaryDirectory, until } from '../programs/index.ts'
import type { Note } from './figures.ts'
import { median, RUN_MS, timed } from './measure.ts'
import { hostName, largeCluster } from './scale/state.ts'

const VMS = Number(process.env.BENCH_OBJECTS ?? 1_500)
const VMS_PER_NODE = 10
const WARM_UP_ROUNDS = 10
/** For the reports of the last round. */
const REST_MS = 250
const parts = { clock: systemClock, rng: systemRng }

/** Both measurements. */
export async function benchArchive(note: Note): Promise<void> {
  await measureOrders(note)
  await measureRecovery(note)
}

/** Two clusters take turns, so that other load disturbs both alike. */
async function measureOrders(note: Note): Promise<void> {
  await using archived = await startTimedCluster(true)
  await using plain = await startTimedCluster(false)

  const rounds: [number, number][] = []

  // Neither always goes first.
  async function round(): Promise<[number, number]> {
    const early = rounds.length % 2 === 0 ? await plain.timeStart() : undefined
    return [await archived.timeStart(), early ?? (await plain.timeStart())]
  }

  for (let count = 0; count < WARM_UP_ROUNDS; count++) await round()
  for (const end = Date.now() + 12 * RUN_MS; Date.now() < end;) rounds.push(await round())

  note({
    name: 'vm start until its node has stored the order, beside nodes without an archive',
    value: median(rounds.map(([own]) => own)),
    peer: median(rounds.map(([, peer]) => peer)),
    unit: 'ms',
    better: 'lower',
    goal: 1.1,
  })
}

/** A coordinator, and three nodes in this process whose ledgers and archives are real files. */
async function startTimedCluster(keepsArchive: boolean) {
  await using stack = new AsyncDisposableStack()
  const cluster = stack.use(await startCluster({ checksInvariants: false }))
  const { authority, server, token } = await access(cluster.config)
  const channel = createChannel({ servers: [server], authorityPem: authority, token })
  stack.defer(() => channel.close())

  const api = servicesOf({ channel, onInterruption: () => undefined, timeoutMs: 60_000 })
  let order: PromiseWithResolvers<number> | undefined

  async function noteOrder(node: string): Promise<void> {
    const storedAt = performance.now()
    const ledger = await readLedgerFile(cluster.path(node, 'ledger.json'))
    const items = ledger.kind === 'Sound' ? (ledger.desired.items ?? []) : []
    if (
      items.some(
        ({ intent, spec }) => intent === 'Present' && 'isRunning' in spec && spec.isRunning,
      )
    ) {
      order?.resolve(storedAt)
    }
  }

  const replication = createFakeReplicationNetwork(parts)
  for (const number of [1, 2, 3]) {
    const name = `n${number}`

    const write = (line: string): void => {
      if (line.includes('desired document stored')) void noteOrder(name)
    }

    const node = createSimulatedNode({
      ...parts,
      name,
      rack: name,
      directory: cluster.path(name),
      servers: cluster.servers,
      joinToken: async () => cluster.joinToken,
      poolBytes: 2 ** 40,
      ephemeral: false,
      keepsArchive,
      writtenPercent: 0,
      log: createLogger({ process: 'sim-agent', level: 'debug', write }),
      replication,
      address: `198.18.0.${number}`,
      doors: createKeyedQueue(1),
    })

    await node.start()
    stack.defer(node.stop)
  }

  await cluster.untilOnline(3)

  const name = 'web'
  const { VIRTUAL_MACHINE_PHASE_RUNNING: RUNNING, VIRTUAL_MACHINE_PHASE_STOPPED: STOPPED } =
    VirtualMachinePhase

  async function untilPhase(phase: VirtualMachinePhase): Promise<void> {
    await until('the VM to change its phase', async () => {
      const { virtualMachine } = await api.virtualMachines.getVirtualMachine({ name })
      return virtualMachine?.status?.phase === phase || undefined
    })
  }

  const compute = { vcpus: 1, memoryBytes: 2n ** 30n }
  await api.virtualMachines.createVirtualMachine({ name, spec: { compute } })
  await untilPhase(RUNNING)

  await until('the archive to be as intended', async () => {
    const { status } = await api.cluster.getClusterStatus({})
    const current = status?.archive?.keepers.filter(({ sizeBytes }) => sizeBytes > 0) ?? []
    return current.length === (keepsArchive ? 3 : 0) || undefined
  })

  async function timeStart(): Promise<number> {
    await api.virtualMachines.updateVirtualMachine({ name, runPolicy: RunPolicy.RUN_POLICY_HALTED })
    await untilPhase(STOPPED)
    await delay(REST_MS)

    order = Promise.withResolvers()

    const began = performance.now()
    await api.virtualMachines.updateVirtualMachine({ name, runPolicy: RunPolicy.RUN_POLICY_ALWAYS })
    const storedAt = await order.promise
    await untilPhase(RUNNING)
    return storedAt - began
  }

  const running = stack.move()
  return { timeStart, [Symbol.asyncDispose]: () => running.disposeAsync() }
}

async function measureRecovery(note: Note): Promise<void> {
  await using directory = await temporaryDirectory()
  const keepers = [0, 1, 2, 3, 4].map(hostName)
  const { key, log } = await buildLongestLog(keepers)
  for (const node of keepers) {
    await mkdir(join(directory.path, node))
    await writeFile(join(directory.path, node, ARCHIVE_NODE_FILE), node)
    await writeFile(join(directory.path, node, ARCHIVE_LOG_FILE), log)
  }

  const value = await timed(async () => {
    const paths = keepers.map((node) => join(directory.path, node))
    const archives = await Promise.all(paths.map(readArchiveDirectory))
    const replay = await replayArchives({ ...parts, key, archives })
    const { path } = await writeBackup(replay.store, join(directory.path, 'backup'), systemClock)

    const store = await openLmdbStore({ directory: join(directory.path, 'store') })
    try {
      await restoreBackup(path, store)
      assert((await loadState(store)).virtualMachines.size >= VMS, 'every VM is recovered')
    } finally {
      await store.close()
    }
  })

  const name = `recovery of ${VMS} VMs from five full logs, until a new store is loaded`
  note({ name, value, unit: 'ms', better: 'lower', goal: 60_000 })
  note({
    name: 'size of each of those logs',
    value: log.length / 2 ** 20,
    unit: 'MiB',
    better: 'lower',
  })
}

/** A checkpoint, and as many transactions as a keeper takes before the next. Each rewrites a VM. */
async function buildLongestLog(keepers: string[]): Promise<{ key: ArchiveKey; log: Buffer }> {
  const founders = {
    clusterId: systemRng.uuid(),
    authority: { certificatePem: 'CA', privateKeyPem: systemRng.hex(64) },
    token: { id: 'admin', secretSha256: 'x' },
  }

  const disk = Object.assign(createMemoryDisk(), { revision: 1 })
  for (const [key, value] of largeCluster(Math.ceil(VMS / VMS_PER_NODE), founders)) {
    disk.records.set(key, { key, value, modRevision: 1 })
  }

  const store = openMemoryStore(disk)
  const state = await loadState(store)
  const key = archiveKeyOf(state)
  const sealer = createSealer({
    key,
    clock: systemClock,
    keepers: () => keepers,
    sealPosition: (position) => sealPosition(state, position),
  })

  let tail: ReturnType<typeof createLogTail> | undefined
  const pipeline = createPipeline({
    store,
    state,
    term: systemRng.uuid(),
    checked: false,
    onDurable: ({ operations, position, revision }) => tail?.add(position!, revision, operations),
    onFailure: () => undefined,
  })

  const ids = state.virtualMachines.sortedIds()

  function rewrite(count: number): Promise<void> {
    const id = ids[count % ids.length]!
    return pipeline.append([{ kind: 'virtualMachine', id, value: state.virtualMachines.get(id) }])
  }

  await rewrite(0)

  const { signal } = new AbortController()
  const checkpoint = await takeCheckpoint({
    ...parts,
    store,
    forms: pipeline.forms,
    sealer,
    signal,
  })

  tail = createLogTail(sealer, sealer.mark(positionOf(state)!, state.revision))

  const frames = [...checkpoint.frames]
  const limitBytes = Math.max(DEFAULT_ARCHIVE_LIMITS.logBytes, checkpoint.sizeBytes)
  for (let logBytes = 0; logBytes < limitBytes; logBytes += frames.at(-1)!.length) {
    await rewrite(frames.length)
    frames.push(tail.framesAfter(state.revision - 1)[0]!.bytes)
  }

  return { key, log: Buffer.concat(frames) }
}
