/** Test fixture: a dispatcher with fake agents. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  type AgentMessage,
  type CoordinatorMessage,
  type DesiredState,
  type Hello,
  withDelta,
} from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import type { Command } from '../../kinds/index.ts'
import { createAdmission, createPipeline, loadState } from '../../store/commit/index.ts'
import { createMemoryDisk, openMemoryStore } from '../../store/index.ts'
import { createStamps, helloOf, initializeCluster, populate } from '../../testing/index.ts'
import { type AgentSession, createDispatcher } from './dispatcher.ts'

/** One agent: what it was sent, and how its link ended. */
export interface FakeAgent {
  readonly session: AgentSession
  readonly messages: CoordinatorMessage[]
  readonly closed: KeelsonError[]
  /** Generations of the desired states sent to the node. */
  generations(): number[]
  document(): DesiredState | undefined
  say(message: AgentMessage): Promise<void>
  hello(changes?: Partial<Hello>): Promise<void>
  /** Says that it has stored everything up to this generation. */
  stored(generation: number): Promise<void>
}

/** How long a commit takes. */
export const FLUSH_MS = 10

/**
 * A dispatcher over a populated cluster (nodes n0 to n3 with a pool p0 each) whose store takes
 * `FLUSH_MS` of a clock that stands still.
 */
export async function startTestDispatcher() {
  const clock = createFakeClock()
  let broken = false
  const fault = () => (broken ? new KeelsonError('UNAVAILABLE', 'disk gone') : undefined)
  const store = openMemoryStore(createMemoryDisk(), {
    delay: { clock, delayMs: () => FLUSH_MS },
    faults: { beforeCommit: fault },
  })

  const state = await loadState(store)
  const scene = { state, ...createStamps() }
  const parts = { store, state, checked: true, onFailure: () => undefined }
  const pipeline = createPipeline(parts)
  void pipeline.submit(initializeCluster(scene))
  for (const command of populate(scene)) void pipeline.submit(command)
  await clock.advance(1_000)

  const errors: string[] = []
  const dispatcher = createDispatcher({
    pipeline,
    admission: createAdmission({ clock, rng: seededRng(1) }),
    clock,
    heartbeatIntervalMs: 2_500,
    onError: (node, message) => errors.push(`${node}: ${message}`),
  })

  const agents: FakeAgent[] = []

  function connect(node: string, room: () => boolean = () => true): FakeAgent {
    const messages: CoordinatorMessage[] = []
    const closed: KeelsonError[] = []
    const session = dispatcher.accept({
      node,
      address: '10.0.0.1:1',
      offer: (message) => room() && messages.push(message) > 0,
      close: (error) => closed.push(error),
    })

    const documents = () => {
      const taken: DesiredState[] = []
      for (const message of messages) {
        if (message.type === 'desired') taken.push(message.desired)
        if (message.type === 'delta') taken.push(withDelta(taken.at(-1), message.delta))
      }

      return taken
    }

    const agent: FakeAgent = {
      session,
      messages,
      closed,
      generations: () => documents().map(({ generation }) => generation),
      document: () => documents().at(-1),
      say: (message) => session.receive(message),
      async hello(changes) {
        const said = agent.say({ type: 'hello', hello: helloOf(node, changes) })
        await clock.advance(FLUSH_MS)
        await said
      },
      stored: (ledgerGeneration) => agent.say({ type: 'heartbeat', ledgerGeneration }),
    }

    agents.push(agent)
    return agent
  }

  const createVolume = (name: string, node: string): Command => ({
    type: 'CreateVolume',
    stamp: scene.stamp(name),
    name,
    labels: {},
    spec: {
      sizeBytes: 2 ** 20,
      storageClass: '',
      pool: '',
      replicas: 1,
      nodes: [node],
      sourceSnapshot: '',
    },
  })

  return {
    clock,
    pipeline,
    dispatcher,
    errors,
    connect,
    /** Creates a volume on a node; resolves when it is durable. */
    async create(name: string, node: string) {
      const created = pipeline.submit(createVolume(name, node))
      await clock.advance(FLUSH_MS)
      await created
    },
    submit: (name: string, node: string) => pipeline.submit(createVolume(name, node)),
    breakStore() {
      broken = true
    },
    [Symbol.dispose]: () => dispatcher.stop(new KeelsonError('CANCELLED', 'end of the test')),
  }
}
