/** A real coordinator and real keepers in one process, without the rest of the agents. */
import {
  type ArchiveDisk,
  createMemoryArchiveDisk,
  type MemoryArchiveDisk,
  withArchive,
} from '@keelson/agent/connection/archive'
import { createMemoryTransport, type MemoryPeer } from '@keelson/agent/connection/session'
import type { Term } from '@keelson/coordinator/api'
import { type Command, type CommandFields, enrollNodeCommand } from '@keelson/coordinator/kinds'
import { type ArchiveLimits, DEFAULT_ARCHIVE_LIMITS } from '@keelson/coordinator/nodes/archive'
import { RECORD_SCHEMAS, type RecordSchemas } from '@keelson/coordinator/state'
import {
  createMemoryDisk,
  type MemoryDisk,
  type MemoryFaults,
  openMemoryStore,
} from '@keelson/coordinator/store'
import {
  type ArchiveKey,
  archiveKeyOf,
  type Replay,
  type ReplayOptions,
  replayArchives,
} from '@keelson/coordinator/store/archive'
import { helloOf } from '@keelson/coordinator/testing'
import { KeelsonError } from '@keelson/shared/errors'
import { createLogger } from '@keelson/shared/logging'
import type { DesiredState } from '@keelson/shared/model'
import { seededRng, sleep } from '@keelson/shared/runtime'
import { DEFAULT_LIMITS, startTerms, type Terms } from '../../coordinator/src/server/terms.ts'
import { createVirtualClock, type VirtualClock } from '../sim/virtual-clock.ts'

/** A node that does nothing but keep its archive. */
export interface Keeper {
  readonly node: string
  readonly disk: MemoryArchiveDisk
  /** How long a write takes; infinite for a disk that hangs. */
  delayMs: number
  isFull: boolean
  /** How many checkpoints it has received. */
  checkpoints: number
  /** The desired states that have reached the rest of the agent. */
  readonly orders: { readonly time: number; readonly desired: DesiredState }[]
  /** Starts its agent anew. */
  connect(): Promise<void>
  disconnect(): void
}

export interface Rig {
  readonly clock: VirtualClock
  readonly disk: MemoryDisk
  readonly key: ArchiveKey
  readonly keepers: readonly Keeper[]
  term(): Term
  /** Runs the clock until the work has ended. */
  complete<T>(work: Promise<T>): Promise<T>
  submit<T extends Command['type']>(type: T, fields: CommandFields<T>): Promise<void>
  createToken(id: string): Promise<void>
  addNode(labels?: Record<string, string>): Promise<Keeper>
  /** Kills the leader. The next one starts after `meanwhile`, and no node is connected to it. */
  changeLeader(meanwhile?: () => void, forms?: RecordSchemas): Promise<void>
  /** From the archives of all nodes, unless the options say otherwise. */
  replay(options?: Partial<ReplayOptions>): Promise<Replay>
}

export interface RigOptions {
  readonly nodes?: number
  readonly clusterSeed?: number
  readonly limits?: Partial<ArchiveLimits>
  readonly forms?: RecordSchemas
  readonly faults?: (disk: MemoryDisk) => MemoryFaults
}

const ACTOR = 'user/ada'
const JOIN = { joinTokenId: 'join', joinSecretSha256: 'secret' }
const log = createLogger({ process: 'agent', level: 'silent' })

/** Starts a cluster whose nodes n1, n2, … are connected. It has no real timers or files. */
export async function startRig(options: RigOptions = {}): Promise<Rig> {
  const clock = createVirtualClock(Date.UTC(2030, 0, 1))
  const rng = seededRng(options.clusterSeed ?? 1)
  const disk = createMemoryDisk()
  const keepers: Keeper[] = []
  let forms = options.forms ?? RECORD_SCHEMAS
  let terms: Terms
  const term = (): Term => terms.current()

  async function complete<T>(work: Promise<T>): Promise<T> {
    let isDone = false
    void Promise.allSettled([work]).then(() => {
      isDone = true
    })

    for (await clock.settle(); !isDone;) await clock.run(1)
    return work
  }

  async function lead(): Promise<void> {
    const archive = { ...DEFAULT_ARCHIVE_LIMITS, ...options.limits }
    const faults = options.faults?.(disk) ?? {}
    const delay = { clock, delayMs: () => 1 }
    terms = await complete(
      startTerms({
        clock,
        rng,
        log,
        forms,
        checked: false,
        limits: { ...DEFAULT_LIMITS, archive, formSettleMs: 0 },
        openStore: async () => ({ store: openMemoryStore(disk, { faults, delay }) }),
        createAuthority: async () => ({ certificatePem: 'CA', privateKeyPem: rng.hex(64) }),
      }),
    )
  }

  async function submit<T extends Command['type']>(type: T, fields: CommandFields<T>) {
    await complete(term().pipeline.submit(term().admission.plain(type, ACTOR, fields)))
  }

  async function addNode(labels: Record<string, string> = {}): Promise<Keeper> {
    const node = `n${keepers.length + 1}`
    const request = { node, labels, machineKeySha256: node, ...JOIN }
    await complete(term().pipeline.submit(enrollNodeCommand(term().admission, request)))

    const keeper = createKeeper(node, clock, term)
    keepers.push(keeper)
    await keeper.connect()
    return keeper
  }

  await lead()
  const token = { id: JOIN.joinTokenId, secretSha256: JOIN.joinSecretSha256 }
  await submit('CreateJoinToken', { ...token, expiresAt: Number.MAX_SAFE_INTEGER, node: '' })
  while (keepers.length < (options.nodes ?? 3)) await addNode()
  await clock.run(1_000)

  const key = archiveKeyOf(term().pipeline.state)
  return {
    clock,
    disk,
    key,
    keepers,
    term,
    complete,
    submit,
    addNode,
    createToken: (id) =>
      submit('CreateUserToken', { id, secretSha256: rng.hex(32), user: 'ada', role: 'viewer' }),
    async changeLeader(meanwhile, nextForms = forms) {
      disk.crash()
      for (const keeper of keepers) keeper.disconnect()
      await complete(terms.stop())

      meanwhile?.()
      forms = nextForms
      await lead()
    },
    replay(changes) {
      const archives = keepers.map(({ disk: own, node }) => ({ node, log: own.read() }))
      return replayArchives({ key, archives, clock, rng, ...changes })
    },
  }
}

/** The keys and texts of a store. */
export function contentOf({ records }: Pick<MemoryDisk, 'records'>): Map<string, string> {
  return new Map([...records.values()].map(({ key, value }) => [key, value]))
}

function createKeeper(node: string, clock: VirtualClock, term: () => Term): Keeper {
  const disk = createMemoryArchiveDisk()
  let running: AbortController | undefined

  function diskOf(signal: AbortSignal): ArchiveDisk {
    async function prepare(): Promise<void> {
      if (keeper.delayMs > 0) await sleep(clock, keeper.delayMs)

      // A killed agent writes nothing more.
      signal.throwIfAborted()
      if (keeper.isFull) throw new Error('no space left on device')
    }

    return {
      ...disk,
      async append(bytes) {
        await prepare().catch((error) => {
          if (!signal.aborted) disk.tear()
          throw error
        })
        await disk.append(bytes)
      },
      stage: (bytes, offsetBytes) => prepare().then(() => disk.stage(bytes, offsetBytes)),
      async replace() {
        keeper.checkpoints++
        await disk.replace()
      },
      discard: async (what) => (signal.aborted ? undefined : disk.discard(what)),
    }
  }

  async function run(signal: AbortSignal): Promise<void> {
    const inner = createMemoryTransport((peer) => void serve(term(), node, peer))
    const link = await withArchive(inner, { disk: diskOf(signal), clock, log }).connect(signal)
    signal.addEventListener('abort', () => link.close())
    await link.send({ type: 'hello', hello: helloOf(node) })

    const beat = () =>
      link.send({
        type: 'heartbeat',
        ledgerGeneration: keeper.orders.at(-1)?.desired.generation ?? 0,
      })

    const keepBeating = (): void =>
      void clock.after(2_500, () => beat().then(keepBeating, () => undefined))

    keepBeating()

    for await (const message of link) {
      if (message.type !== 'desired' && message.type !== 'delta') continue

      const desired = message.type === 'desired' ? message.desired : message.delta.next
      keeper.orders.push({ time: clock.now(), desired })
      await beat()
    }
  }

  const keeper: Keeper = {
    node,
    disk,
    delayMs: 0,
    isFull: false,
    checkpoints: 0,
    orders: [],
    async connect() {
      keeper.disconnect()
      running = new AbortController()
      run(running.signal).catch(() => undefined)
      await clock.run(20)
    },
    disconnect: () => running?.abort(),
  }

  return keeper
}

async function serve({ dispatcher }: Term, node: string, peer: MemoryPeer): Promise<void> {
  const session = dispatcher.accept({ node, address: node, offer: peer.offer, close: peer.close })
  try {
    for await (const message of peer) await session.receive(message)
  } catch (error) {
    peer.close(KeelsonError.from(error))
  } finally {
    session.ended()
  }
}
