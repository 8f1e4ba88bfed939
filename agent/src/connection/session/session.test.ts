import { KeelsonError } from '@keelson/shared/errors'
import {
  type AgentMessage,
  type DesiredState,
  deltaBetween,
  type HardwareReadings,
  type HardwareSection,
  NO_METRICS,
  type ObservedReplica,
  type SealedPosition,
} from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import type { SessionContent } from './content.ts'
import { createMemoryTransport, type MemoryPeer } from './memory-transport.ts'
import { startSession } from './session.ts'

const silent = { debug() {}, info() {}, warn() {}, error() {} }
const replica = (volumeUid: string, message = ''): ObservedReplica => ({
  volumeUid,
  phase: 'Ready',
  message,
  devicePath: `/dev/${volumeUid}`,
  kernelDevice: '',
  sizeBytes: 4096,
  allocatedBytes: 0,
})

const section = (name: 'cpu' | 'disks', sha256: string): HardwareSection =>
  ({
    name,
    meta: { name, sha256, collectMs: 1, status: 'UNAVAILABLE', gaps: [], collectedAt: 0 },
  }) as HardwareSection

const document = (generation: number): DesiredState => ({
  clusterId: 'c1',
  node: 'n1',
  generation,
  pools: [],
  replicas: [],
  snapshots: [],
})

/** An agent whose insides are plain variables, and a coordinator played by the test. */
function setup(
  options: {
    clusterId?: string
    ledgerPosition?: SealedPosition
    accept?: (peer: MemoryPeer) => void
  } = {},
) {
  const clock = createFakeClock({ now: 0 })
  const inside = {
    generation: 0,
    sections: [] as HardwareSection[],
    readings: undefined as HardwareReadings | undefined,
    applied: 0,
    itemKinds: ['bridge'],
    replicas: undefined as Map<string, ObservedReplica> | undefined,
    store: async (desired: DesiredState) => {
      inside.generation = desired.generation
    },
  }

  const content: SessionContent = {
    hello: () => ({
      node: 'n1',
      agentVersion: '1',
      ledgerGeneration: inside.generation,
      clusterId: options.clusterId ?? '',
      capabilities: ['file'],
      bootId: 'boot',
      os: 'test',
      simulated: true,
      cpuCount: 1,
      memoryBytes: 1,
      itemKinds: inside.itemKinds,
      ...(options.ledgerPosition && { ledgerPosition: options.ledgerPosition }),
    }),
    ledgerGeneration: () => inside.generation,
    store: (desired) => inside.store(desired),
    sections: () => inside.sections,
    freshMetrics() {
      const { readings } = inside
      inside.readings = undefined
      return readings
    },
    observed: () =>
      inside.replicas && {
        appliedGeneration: inside.applied,
        pools: new Map(),
        replicas: inside.replicas,
        snapshots: new Map(),
        holds: new Map(),
        diskTasks: new Map(),
        items: new Map(),
      },
  }

  const peers: MemoryPeer[] = []
  const heard: AgentMessage[][] = []
  const transport = createMemoryTransport((peer) => {
    options.accept?.(peer)
    const messages: AgentMessage[] = []
    peers.push(peer)
    heard.push(messages)

    void (async () => {
      for await (const message of peer) messages.push(message)
    })()
  })

  const rng = seededRng(1)
  const session = startSession({ transport, content, clock, rng, log: silent })
  const welcome = (inventoryHashes: Record<string, string> = {}) =>
    peers.at(-1)?.offer({
      type: 'welcome',
      welcome: { clusterId: 'c1', heartbeatIntervalMs: 2_000, inventoryHashes },
    })

  const take = () => heard.at(-1)?.splice(0) ?? []
  return { clock, inside, session, peers, take, welcome }
}

const kinds = (messages: readonly AgentMessage[]) => messages.map((message) => message.type)

describe("the agent's session with the coordinator", () => {
  it('first sends a hello, any missing hardware inventory and a full status report, and afterward only changes', async () => {
    const { clock, inside, session, take, welcome } = setup()
    inside.sections = [section('cpu', 'known'), section('disks', 'new')]
    inside.replicas = new Map([
      ['v1', replica('v1')],
      ['v2', replica('v2')],
    ])
    await clock.settle()
    expect(kinds(take())).toEqual(['hello'])
    welcome({ cpu: 'known', disks: 'old' })
    await clock.settle()

    const first = take()
    expect(kinds(first)).toEqual(['inventory', 'observed'])
    expect(first[0]).toMatchObject({ sections: [{ name: 'disks' }] })
    expect(first[1]).toMatchObject({ observed: { full: true } })
    expect(first[1]).toMatchObject({ observed: { replicas: [{ volumeUid: 'v1' }, {}] } })

    session.poke()
    await clock.advance(100)
    expect(take()).toEqual([])

    inside.replicas.set('v2', replica('v2', 'changed'))
    session.poke()
    session.poke()
    await clock.advance(100)

    const second = take()
    expect(kinds(second)).toEqual(['observed'])
    expect(second[0]).toMatchObject({
      observed: { full: false, replicas: [{ volumeUid: 'v2', message: 'changed' }] },
    })

    inside.applied = 5
    inside.sections = [section('cpu', 'other'), section('disks', 'new')]
    session.poke()
    await clock.advance(100)

    const third = take()
    expect(kinds(third)).toEqual(['inventory', 'observed'])
    expect(third[0]).toMatchObject({ sections: [{ name: 'cpu' }] })
    expect(third[1]).toMatchObject({ observed: { appliedGeneration: 5, replicas: [] } })
    session.stop()
  })

  it('sends no status report before the node has been scanned', async () => {
    const { clock, inside, session, take, welcome } = setup()
    await clock.settle()
    welcome()
    await clock.advance(1_000)
    expect(kinds(take())).toEqual(['hello'])
    inside.replicas = new Map()
    session.poke()
    await clock.advance(100)
    expect(take()).toMatchObject([{ type: 'observed', observed: { full: true } }])
    session.stop()
  })

  it('reconnects when the supported item kinds change, since only a hello lists them', async () => {
    const { clock, inside, peers, session, take, welcome } = setup()
    await clock.settle()
    welcome()
    await clock.advance(10_000)
    expect(take()[0]).toMatchObject({ hello: { itemKinds: ['bridge'] } })
    expect(peers).toHaveLength(1)
    inside.itemKinds = ['bridge', 'router']
    await clock.advance(3_000)
    expect(take()).toMatchObject([{ hello: { itemKinds: ['bridge', 'router'] } }])
    expect(peers).toHaveLength(2)
    session.stop()
  })

  it('sends heartbeats at the interval, with metrics only when they are fresh', async () => {
    const { clock, inside, session, take, welcome } = setup()
    await clock.settle()
    welcome()
    await clock.settle()
    take()
    inside.readings = { node: 'n1', collectedAt: 1, ...NO_METRICS }
    await clock.advance(4_000)
    expect(take()).toEqual([
      { type: 'heartbeat', ledgerGeneration: 0, sentAt: 2_000, readings: expect.anything() },
      { type: 'heartbeat', ledgerGeneration: 0, sentAt: 4_000 },
    ])
    session.stop()
  })

  it('acknowledges a desired state promptly, but only after storing it', async () => {
    const { clock, inside, session, peers, take, welcome } = setup()
    await clock.settle()
    welcome()
    await clock.settle()
    take()

    const stored = Promise.withResolvers<void>()

    inside.store = async (desired) => {
      await stored.promise
      inside.generation = desired.generation
    }

    peers[0]?.offer({ type: 'desired', desired: document(7) })
    await clock.advance(100)
    expect(take()).toEqual([])
    stored.resolve()
    await clock.advance(100)
    expect(take()).toEqual([{ type: 'heartbeat', ledgerGeneration: 7 }])
    session.stop()
  })

  it('sends no separate acknowledgement of a desired state if a status report already shows that state as applied', async () => {
    const { clock, inside, session, take, welcome } = setup()
    inside.replicas = new Map()
    await clock.settle()
    welcome()
    await clock.settle()
    take()
    inside.generation = 7
    inside.applied = 7
    session.poke()
    await clock.advance(100)
    expect(take()).toMatchObject([{ type: 'observed', observed: { appliedGeneration: 7 } }])
    session.stop()
  })

  it('stays open when an outdated desired state is refused, but reconnects when a disk error prevents storing a state', async () => {
    const { clock, inside, session, peers, take, welcome } = setup()
    await clock.settle()
    welcome()
    await clock.settle()
    take()

    inside.store = async () => {
      throw new KeelsonError('FAILED_PRECONDITION', 'older than stored')
    }

    peers[0]?.offer({ type: 'desired', desired: document(1) })
    await clock.settle()
    expect(session.status()).toMatchObject({ state: 'Active', refusedDocuments: 1 })

    inside.store = async () => {
      throw new KeelsonError('UNAVAILABLE', 'no space left')
    }

    peers[0]?.offer({ type: 'desired', desired: document(1) })
    await clock.settle()
    expect(peers[0]?.signal.aborted).toBe(true)
    await clock.advance(300)
    expect(peers).toHaveLength(2)
    expect(kinds(take())).toEqual(['hello'])
    session.stop()
  })

  it("uses a desired state that it refused to store as the base for the coordinator's next delta", async () => {
    const { clock, inside, session, peers, take, welcome } = setup()
    await clock.settle()
    expect(take()).toMatchObject([{ type: 'hello' }])
    welcome()

    const pool = { uid: 'p', name: 'p', kind: 'FILE', path: '/p', intent: 'Present' } as const
    const stored: DesiredState[] = []

    inside.store = async (desired) => {
      if (desired.generation === 2) throw new KeelsonError('FAILED_PRECONDITION', 'refused')

      stored.push(desired)
    }

    const documents = [document(1), { ...document(2), pools: [pool] }, document(3)]
    peers[0]?.offer({ type: 'desired', desired: documents[0]! })

    for (const at of [1, 2]) {
      peers[0]?.offer({ type: 'delta', delta: deltaBetween(documents[at - 1]!, documents[at]!) })
    }

    await clock.settle()
    expect(stored).toEqual([documents[0], documents[2]])
    expect(session.status()).toMatchObject({ state: 'Active', refusedDocuments: 1 })
    session.stop()
  })

  it('reconnects to get the full desired state when a delta has the wrong base', async () => {
    const { clock, inside, session, peers, welcome } = setup()
    await clock.settle()
    welcome()
    peers[0]?.offer({ type: 'desired', desired: document(1) })
    peers[0]?.offer({ type: 'delta', delta: deltaBetween(document(2), document(3)) })
    await clock.advance(300)
    expect(inside.generation).toBe(1)
    expect(peers[0]?.signal.aborted).toBe(true)
    expect(peers).toHaveLength(2)
    session.stop()
  })

  it('sends a full status report again after reconnecting', async () => {
    const { clock, inside, session, peers, take, welcome } = setup()
    inside.replicas = new Map([['v1', replica('v1')]])
    inside.sections = [section('cpu', 'a')]
    await clock.settle()
    welcome()
    await clock.advance(6_000)
    peers[0]?.close(new KeelsonError('UNAVAILABLE', 'shutting down'))
    await clock.advance(300)
    expect(kinds(take())).toEqual(['hello'])
    welcome()
    await clock.settle()
    expect(kinds(take())).toEqual(['inventory', 'observed'])
    session.stop()
  })

  it.each([
    ['confirms its history', { confirmsHistory: true }, 7],
    ['has it on hold', { hold: 'its state is older' }, 0],
    ['says nothing of its history, as one of 0.5.0', {}, 0],
  ])('with a position, obeys or refuses a coordinator that %s', async (_, said, stored) => {
    const ledgerPosition = { term: 'a', sequence: 3, seal: 's' }
    const { clock, inside, peers, session } = setup({ ledgerPosition })
    await clock.settle()

    const welcome = { clusterId: 'c1', heartbeatIntervalMs: 2_000, inventoryHashes: {}, ...said }
    peers[0]!.offer({ type: 'welcome', welcome })
    peers[0]!.offer({ type: 'desired', desired: document(7) })
    await clock.settle()
    expect([inside.generation, session.status().state]).toEqual([stored, 'Active'])
    session.stop()
  })

  it('refuses the coordinator of another cluster', async () => {
    const { clock, session, peers, take, welcome } = setup({ clusterId: 'mine' })
    await clock.settle()
    take()
    welcome()
    await clock.settle()
    expect(peers[0]?.signal.aborted).toBe(true)
    expect(take()).toEqual([])
    expect(session.status().lastError).toBe(
      'this node holds data of cluster mine, but the coordinator belongs to c1',
    )
    await clock.advance(14_000)
    expect(peers).toHaveLength(1)
    await clock.advance(20_000)
    expect(peers).toHaveLength(2)
    session.stop()
  })

  it('ends with an error when another agent repeatedly connects as the same node', async () => {
    const { clock, session, peers, welcome } = setup()
    for (let contest = 0; contest < 3; contest++) {
      await clock.settle()
      welcome()
      await clock.settle()
      peers.at(-1)?.close(new KeelsonError('ABORTED', 'node "n1" has a newer session'))
      await clock.advance(2_000)
    }

    const error = await session.ended
    expect(error).toMatchObject({ message: 'another agent is connected as this node' })
    await clock.advance(1e6)
    expect(peers).toHaveLength(3)
  })

  it('abandons a connection on which the coordinator never sends a welcome message', async () => {
    const { clock, session, peers } = setup()
    await clock.advance(119_999)
    expect(peers).toHaveLength(1)
    expect(peers[0]?.signal.aborted).toBe(false)
    await clock.advance(1_000)
    expect(peers[0]?.signal.aborted).toBe(true)
    expect(peers).toHaveLength(2)
    expect(session.status().lastError).toBe('the coordinator sent no welcome')
    session.stop()
  })

  it('closes its connection and never reconnects after stop() is called', async () => {
    const { clock, session, peers, welcome } = setup()
    await clock.settle()
    welcome()
    await clock.settle()
    session.stop()
    expect(await session.ended).toBeUndefined()
    await clock.advance(1e6)
    expect(peers[0]?.signal.aborted).toBe(true)
    expect(peers).toHaveLength(1)
    expect(clock.nextTimerAt()).toBeUndefined()
  })

  it('reconnects on time even if the clock is set back meanwhile', async () => {
    let refuse = true
    const { clock, inside, session, peers, take, welcome } = setup({
      accept() {
        if (refuse) throw new KeelsonError('UNAVAILABLE', 'still booting')
      },
    })

    await clock.advance(10_000)
    expect(session.status().state).toBe('Backoff')
    refuse = false
    clock.set(-2 * 3_600_000)
    await clock.advance(5_000)
    expect(peers).toHaveLength(1)
    take()
    inside.replicas = new Map()
    welcome()
    await clock.settle()

    // What is told to others is by the clock that they can see.
    expect(take()).toMatchObject([{ observed: { observedAt: clock.now() } }])
    expect(session.status().since).toBe(clock.now())
    clock.set(-2 * 3_600_000)
    await clock.advance(4_000)
    expect(kinds(take())).toEqual(['heartbeat', 'heartbeat'])
    session.stop()
  })

  it('reconnects without waiting for the backoff when hurry() is called', async () => {
    let refuse = true
    const { clock, session, peers } = setup({
      accept() {
        if (refuse) throw new KeelsonError('UNAUTHENTICATED', 'expired')
      },
    })

    await clock.advance(1_000)
    expect(peers).toHaveLength(0)
    refuse = false
    session.hurry()
    await clock.settle()
    expect(peers).toHaveLength(1)
    session.stop()
  })
})
