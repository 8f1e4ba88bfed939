/** A whole coordinator in one process, with its API, controllers and dispatch, on a fake clock. */

import { randomUUID } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { messagesOf } from '@keelson/shared/contract'
import { type CallContext, IDEMPOTENCY_KEY_HEADER } from '@keelson/shared/grpc'
import { createLogger } from '@keelson/shared/logging'
import type { Finding, Role } from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock, type FakeClock } from '@keelson/shared/testing'
import { rpcMethodName } from '../../coordinator/src/api/authorization.ts'
import { servedMethods } from '../../coordinator/src/api/fixture.ts'
import { type Term, withIdempotencyKeys } from '../../coordinator/src/api/index.ts'
import type { ApiOptions } from '../../coordinator/src/api/serve.ts'
import { runQueryInline } from '../../coordinator/src/placement-worker/index.ts'
import type { StateView } from '../../coordinator/src/state/index.ts'
import {
  createMemoryDisk,
  type MemoryDisk,
  openMemoryStore,
  readAll,
} from '../../coordinator/src/store/index.ts'
import { openUploads } from '../../coordinator/src/store/uploads/index.ts'
import { createStamps, populate } from '../../coordinator/src/testing/index.ts'
import { startInProcess, type Terms } from '../programs/in-process.ts'
import { createTestAgent, type TestAgent, type TestAgentOptions } from './agent.ts'
import { type BackupStore, createBackupStore } from './backup-store.ts'

/** The texts of a store by key. */
export type Records = Map<string, string>

/** Calls a method with a request in proto3 JSON, as a tenant or else as the administrator. */
export type Call = (
  method: string,
  request: object,
  tenant?: string,
  options?: CallOptions,
) => Promise<object>

interface CallOptions {
  readonly idempotencyKey?: string
  readonly role?: Role
  /** Ends a stream. */
  readonly signal?: AbortSignal
}

/** Nodes n0 to n3, each with a pool. */
export interface TestCluster extends AsyncDisposable {
  readonly state: StateView
  readonly agents: readonly TestAgent[]
  readonly clock: FakeClock
  term(): Term
  /** Warnings of the coordinator, and refusals of agents. */
  readonly problems: string[]
  /** Resolves when the nodes have carried the request out. */
  readonly call: Call
  /** The two halves of `call`. */
  readonly submit: Call
  settle(): Promise<void>
  wait(seconds: number): Promise<void>
  /** As `cluster status` shows them. */
  findings(): Promise<readonly Finding[]>
  records(): Promise<Records>
  /** Replaces the coordinator with one on these records. No agent is connected to it. */
  restart(records: Records): Promise<void>
  /** A new leader takes over the same store, and the agents reconnect. */
  failOver(): Promise<void>
  connect(agents?: readonly TestAgent[]): Promise<void>
  /** An independent copy of an idle cluster, under a new leader. It needs an unused seed. */
  fork(seed: number): Promise<TestCluster>
}

interface ClusterOptions extends Partial<TestAgentOptions> {
  /** Verifies all invariants after every transaction; the default is yes. */
  readonly checked?: boolean
  readonly isScraped?: () => boolean
  readonly nodeCount?: number
  readonly backupStore?: BackupStore
  readonly seed?: number
}

/** What a fork starts from. */
interface Origin {
  readonly disk: MemoryDisk
  readonly now: number
  readonly agents: readonly TestAgent[]
}

export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const cluster = await startCoordinator(options)
  await cluster.connect()
  return cluster
}

async function startCoordinator(options: ClusterOptions, origin?: Origin): Promise<TestCluster> {
  const { backupStore = createBackupStore(), checked = true, nodeCount = 4, seed = 1 } = options
  const { capabilities = [], drbd = 9 } = options
  const [clock, rng] = [createFakeClock(origin), seededRng(seed)]
  const problems: string[] = []
  const log = createLogger({
    process: 'coordinator',
    level: 'warn',
    write: (line) => problems.push(line),
  })

  let disk = origin?.disk ?? createMemoryDisk()

  async function start(records: Records): Promise<Terms> {
    const store = openMemoryStore(disk)
    for (const [key, value] of records) {
      await store.commit({ guards: [], operations: [{ type: 'put', key, value }] })
    }

    await store.close()

    const limits = { keepEvents: 200, keepOperations: 20 }
    const { isScraped } = options
    return startInProcess({ clock, rng, log, disk, isScraped, limits, checksInvariants: checked })
  }

  let terms = await start(new Map())
  const { state, submit } = terms.current().pipeline
  if (!origin) {
    for (const command of populate({ state, ...createStamps() }, nodeCount)) await submit(command)
  }

  const agents = state.nodes
    .sortedIds()
    .map((node, index) =>
      createTestAgent(node, problems, { capabilities, drbd }, backupStore, origin?.agents[index]),
    )

  // Nothing is uploaded, so the directory is never created.
  const uploads = openUploads(join(tmpdir(), `keelson-uploads-${randomUUID()}`), 0)
  const call = serve({ clock, rng, uploads, current: () => terms.current() })

  async function settle(): Promise<void> {
    for (let round = 0; round < 100; round++) {
      await clock.advance(25)
      const news = await Promise.all(agents.map((agent) => agent.report()))
      if (!news.includes(true)) return
    }

    throw new Error('the desired states keep changing')
  }

  const cluster: TestCluster = {
    agents,
    clock,
    problems,
    settle,
    submit: call,
    term: () => terms.current(),
    get state() {
      return terms.current().pipeline.state
    },
    async call(...args) {
      const answer = await call(...args)
      await settle()
      return answer
    },
    async wait(seconds) {
      for (let second = 0; second < seconds; second++) await clock.advance(1_000).then(settle)
    },
    async findings() {
      const answer = await call('GetClusterStatus', {})
      return (answer as { status: { findings: Finding[] } }).status.findings
    },
    async records() {
      const { records } = await readAll(terms.current().store, '')
      return new Map(records.map(({ key, value }) => [key, value]))
    },
    async restart(records) {
      await terms.stop()
      disk = createMemoryDisk()
      terms = await start(records)
    },
    async failOver() {
      await terms.stop()
      terms = await start(new Map())
      await cluster.connect()
    },
    async connect(some = agents) {
      for (const agent of some) await agent.connect(terms.current())

      // A hold that begins or ends with one Hello ends the sessions before it.
      await clock.advance(25)

      for (const agent of some.filter((one) => !one.isConnected())) {
        await agent.connect(terms.current())
      }

      await cluster.wait(2)
    },
    async fork(seed) {
      const store = createBackupStore()
      for (const [uid, backup] of backupStore.manifests) store.manifests.set(uid, backup)

      const from = { agents, disk: disk.clone(), now: clock.now() }
      const copy = await startCoordinator({ ...options, seed, backupStore: store }, from)
      for (const agent of copy.agents) await agent.connect(copy.term())
      await copy.settle()
      return copy
    },
    [Symbol.asyncDispose]: () => terms.stop(),
  }

  return cluster
}

function serve(parts: Pick<ApiOptions, 'clock' | 'rng' | 'current' | 'uploads'>): Call {
  const services = servedMethods(
    {
      ...parts,
      address: () => 'c1:7443',
      ask: runQueryInline,
      caExpiresAt: () => Date.UTC(2100, 0),
      library: new Map(),
      startMs: () => 1,
      version: '1',
    },
    (server) => withIdempotencyKeys(server, parts.current),
  )

  const methods = new Map(
    [...services.values()].flat().map((one) => [rpcMethodName(one[0].path), one]),
  )

  const never = new AbortController().signal

  return async (name, request, tenant, { idempotencyKey, role = 'admin', signal = never } = {}) => {
    const [method, handle] = methods.get(name)!
    const identity = { kind: 'user', name: 'test', role, ...(tenant && { tenant }) }
    const header = (key: string) => (key === IDEMPOTENCY_KEY_HEADER ? idempotencyKey : undefined)
    const context = { header, identity, method: method.path, signal } as CallContext
    return (await handle(messagesOf(method).request.fromJSON(request), context)) as object
  }
}
