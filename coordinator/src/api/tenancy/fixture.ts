/**
 * Test fixture: an in-memory coordinator with the full API and two tenants, "shop" and "bank", that
 * own resources of every kind.
 */
import { randomUUID } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { messagesOf } from '@keelson/shared/contract'
import type { CallContext } from '@keelson/shared/grpc'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock, type FakeClock } from '@keelson/shared/testing'
import { createMissingTenants } from '../../controllers/tenants.ts'
import { operationsDueAfterReport } from '../../kinds/index.ts'
import { createClusterState, RECORD_SCHEMAS, type StateView } from '../../state/index.ts'
import { createAdmission, createPipeline } from '../../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../../store/index.ts'
import { openUploads } from '../../store/uploads/index.ts'
import type { MetricsHistory } from '../../telemetry/metrics-history/index.ts'
import {
  convergedReport,
  createStamps,
  initializeCluster,
  populate,
  replicatingHello,
  stampedCommand,
} from '../../testing/index.ts'
import { rpcMethodName } from '../authorization.ts'
import { type Call, type Method, servedMethods } from '../fixture.ts'
import { createLayerConnections, type LayerConnections } from '../kubernetes-client/index.ts'
import type { Term } from '../term.ts'

/** The caller; an administrator if it has no tenant. */
export interface TestCaller {
  readonly role?: 'admin' | 'operator' | 'viewer'
  readonly tenant?: string
}

/** Requests and answers are JSON of proto3. */
export interface Cluster {
  readonly state: StateView
  readonly clock: FakeClock
  readonly term: Term
  /** Where a test answers for Kubernetes. */
  readonly layers: LayerConnections
  /** Created by the first upload; a test that uploads removes it. */
  readonly uploadDirectory: string
  /** Names of all methods. */
  readonly methods: readonly string[]
  ask(method: string, fields: object, asker?: TestCaller): Promise<object>
  /** Reads a stream until the signal aborts. */
  follow(
    method: string,
    fields: object,
    asker: TestCaller,
    signal: AbortSignal,
  ): Promise<readonly object[]>
  /** Makes every node report that it has applied its desired state. */
  report(): Promise<void>
}

/** A cluster of four nodes that replicate, with nothing on them and the root tenant. */
export async function startCluster(): Promise<Cluster> {
  const state = createClusterState()
  const scene = { state, ...createStamps() }
  const store = openMemoryStore(createMemoryDisk())
  const pipeline = createPipeline({ store, state, checked: true, onFailure: () => undefined })
  await pipeline.submit(initializeCluster(scene))
  for (const command of populate(scene)) await pipeline.submit(command)

  for (const node of state.nodes.sortedIds()) {
    await pipeline.submit(
      stampedCommand(scene, 'RecordHello', node, { hello: replicatingHello(node, 0), address: '' }),
    )
  }

  const [clock, rng] = [createFakeClock(), seededRng(1)]
  const admission = createAdmission({ clock, rng })
  const forms = { written: RECORD_SCHEMAS.newest, oldest: RECORD_SCHEMAS.newest }
  await pipeline.submit(stampedCommand(scene, 'SetRecordForms', 'forms', { forms }))
  await createMissingTenants({ admission, pipeline })

  const layers = createLayerConnections(clock)
  const term = {
    admission,
    clock,
    layers,
    pipeline,
    servingSince: 0,
    store,
    controllers: { status: () => [] },
    dispatcher: {
      openConsole: () => undefined,
      captureScreen: async () => Buffer.from('PNG'),
      holdersOf: async () => undefined,
      presence: () => undefined,
      faults: () => [],
    },
  } as unknown as Term

  const options = { address: () => 'c1:7443', caExpiresAt: () => 1, startMs: () => 1, version: '1' }

  // Echoes the requested subject, which must belong to the caller.
  const read = async (of: string) => [{ name: of, points: [] }]
  const readings = { read } as unknown as MetricsHistory
  const uploadDirectory = join(tmpdir(), `keelson-uploads-${randomUUID()}`)
  const uploads = openUploads(uploadDirectory, 0)
  const served = servedMethods({ ...options, clock, current: () => term, readings, rng, uploads })
  const methods = new Map<string, readonly [Method, Call]>()
  for (const one of [...served.values()].flat()) methods.set(rpcMethodName(one[0].path), one)

  function call(
    name: string,
    fields: object,
    { role = 'admin', tenant }: TestCaller,
    signal = new AbortController().signal,
  ) {
    const [method, handle] = methods.get(name)!
    const identity = { kind: 'user', name: 'ada', role, ...(tenant !== undefined && { tenant }) }
    const context = { identity, method: method.path, signal } as CallContext
    const { request, response } = messagesOf(method)
    const answer = handle(request.fromJSON(fields), context)
    return { answer, json: (one: unknown) => response.toJSON(one as never) as object }
  }

  return {
    clock,
    layers,
    state,
    term,
    uploadDirectory,
    methods: [...methods.keys()],
    async ask(name, fields, asker = {}) {
      const { answer, json } = call(name, fields, asker)
      // Of a stream the beginning says what was refused.
      const isStream =
        typeof answer === 'object' && answer !== null && Symbol.asyncIterator in answer
      if (!isStream) return json(await answer)

      const { done, value } = await (answer as AsyncGenerator<unknown>).next()
      return done ? {} : json(value)
    },
    async follow(name, fields, asker, signal) {
      const { answer, json } = call(name, fields, asker, signal)
      const answers: object[] = []
      for await (const one of answer as AsyncIterable<unknown>) answers.push(json(one))
      return answers
    },
    async report() {
      for (const node of state.nodes.sortedIds()) {
        const observed = convergedReport(state, node)
        await pipeline.submit(stampedCommand(scene, 'RecordObserved', node, { node, observed }))

        for (const name of operationsDueAfterReport(state, observed)) {
          await pipeline.submit(stampedCommand(scene, 'AdvanceOperation', name, { name }))
        }
      }
    },
  }
}
