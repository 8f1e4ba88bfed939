import { KeelsonError } from '@keelson/shared/errors'
import type { AgentMessage } from '@keelson/shared/model'
import { NO_METRICS } from '@keelson/shared/model'
import { afterEach, describe, expect, it } from 'vitest'
import type { Pipeline } from '../../store/commit/index.ts'
import { convergedReport, helloOf, reportOf } from '../../testing/index.ts'
import { FLUSH_MS, startTestDispatcher } from './fixture.ts'

type Bench = Awaited<ReturnType<typeof startTestDispatcher>>
let bench: Bench | undefined
afterEach(async () => {
  bench?.[Symbol.dispose]()
  bench = undefined
})

async function begin(): Promise<Bench> {
  bench = await startTestDispatcher()
  return bench
}

const phaseOf = (pipeline: Pipeline, node: string) => pipeline.state.nodes.get(node)?.status.phase

describe('an agent session', () => {
  it("answers the agent's hello message with a welcome message and the full desired state", async () => {
    const { connect, clock } = await begin()
    const agent = connect('n0')
    await agent.hello()
    await clock.settle()
    expect(agent.messages).toMatchObject([
      {
        type: 'welcome',
        welcome: { clusterId: 'c1', heartbeatIntervalMs: 2_500, inventoryHashes: {} },
      },
      { type: 'desired', desired: { clusterId: 'c1', node: 'n0', pools: [{ name: 'p0' }] } },
    ])
  })

  it('always starts by sending the desired state, even if the agent already has it', async () => {
    const { connect, clock } = await begin()
    const first = connect('n0')
    await first.hello()

    const { generation } = first.document()!
    const second = connect('n0')
    await second.hello({ ledgerGeneration: generation })
    await clock.settle()
    expect(second.generations()).toEqual([generation])
  })

  it('tells the agent in the welcome message which hardware inventory sections are already stored, by hash', async () => {
    const { connect, clock } = await begin()
    const meta = { collectMs: 1, status: 'OK' as const, gaps: [], collectedAt: 1 }
    const section = { name: 'cpu' as const, meta: { ...meta, name: 'cpu' as const, sha256: 'aa' } }
    const first = connect('n0')
    await first.hello()

    const said = first.say({ type: 'inventory', sections: [section] })
    await clock.advance(FLUSH_MS)
    await said

    const second = connect('n0')
    await second.hello()
    expect(second.messages[0]).toMatchObject({ welcome: { inventoryHashes: { cpu: 'aa' } } })
  })

  const refused: [name: string, node: string, message: AgentMessage, code: string, text: string][] =
    [
      [
        'that begins with something else',
        'n0',
        { type: 'heartbeat', ledgerGeneration: 0 },
        'INVALID_ARGUMENT',
        'protocol error: an agent session must start with Hello',
      ],
      [
        'for another host than the certificate names',
        'n0',
        { type: 'hello', hello: helloOf('n1') },
        'PERMISSION_DENIED',
        'the certificate was issued to node "n0" and is not valid for "n1"',
      ],
      [
        'of a host that is not enrolled',
        'n9',
        { type: 'hello', hello: helloOf('n9') },
        'PERMISSION_DENIED',
        'node "n9" is not enrolled here',
      ],
      [
        'of a host of another cluster',
        'n0',
        { type: 'hello', hello: helloOf('n0', { clusterId: 'c2' }) },
        'FAILED_PRECONDITION',
        'node "n0" holds data of cluster c2, but this is cluster c1',
      ],
    ]

  it.each(refused)('%s is refused', async (_name, node, message, code, text) => {
    const { connect, dispatcher } = await begin()
    const agent = connect(node)
    await expect(agent.say(message)).rejects.toMatchObject({ code, message: text })
    expect(agent.messages).toEqual([])
    expect(dispatcher.presence(node)).toBeUndefined()
  })

  it('accepts only one hello message from the agent', async () => {
    const { connect } = await begin()
    const agent = connect('n0')
    await agent.hello()
    const again = agent.say({ type: 'hello', hello: helloOf('n0') })
    await expect(again).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  })

  it('is closed if the agent stops reading', async () => {
    const { connect, clock } = await begin()
    const agent = connect('n0', () => false)
    await agent.hello()
    await clock.settle()
    expect(agent.closed.map(({ code }) => code)).toEqual(['RESOURCE_EXHAUSTED'])
  })
})

describe('when a node opens a second session', () => {
  it('the older session is closed', async () => {
    const { connect, dispatcher } = await begin()
    const older = connect('n0')
    await older.hello()

    const newer = connect('n0')
    await newer.hello()
    expect(older.closed).toMatchObject([
      { code: 'ABORTED', message: 'node "n0" has a newer session' },
    ])
    expect(newer.closed).toEqual([])
    older.session.ended()
    expect(dispatcher.presence('n0')?.connected).toBe(true)
  })

  it('only the newer session is sent desired states', async () => {
    const { connect, clock, create } = await begin()
    const older = connect('n0')
    await older.hello()

    const newer = connect('n0')
    await newer.hello()

    const before = older.messages.length
    await newer.stored(newer.document()!.generation)
    await create('v1', 'n0')
    await clock.advance(100)
    expect(older.messages.length).toBe(before)
    expect(newer.document()?.replicas.map(({ volume }) => volume)).toEqual(['v1'])
  })

  it('late messages on the older session are ignored', async () => {
    const { connect, pipeline } = await begin()
    const older = connect('n0')
    await older.hello()

    const newer = connect('n0')
    await newer.hello()

    const stale = convergedReport(pipeline.state, 'n0')
    await expect(older.say({ type: 'observed', observed: stale })).rejects.toMatchObject({
      code: 'ABORTED',
    })
  })
})

describe('a second agent with the identity of an existing node', () => {
  it('is rejected as a clone while the original is connected, and only one event is raised', async () => {
    const { connect, clock, pipeline } = await begin()
    const node = connect('n0')
    await node.hello()

    for (const _ of [1, 2]) {
      const hello = helloOf('n0', { bootId: 'boot-2' })
      const refused = expect(connect('n0').say({ type: 'hello', hello })).rejects.toMatchObject({
        code: 'ALREADY_EXISTS',
        message: expect.stringContaining('is this a clone?'),
      })

      await clock.advance(FLUSH_MS)
      await refused
    }

    expect(node.closed).toEqual([])

    const events = [...pipeline.state.events.values()].filter(
      ({ reason }) => reason === 'NodeCloned',
    )

    expect(events).toHaveLength(1)
    expect(events[0]?.message).toMatch(/^two agents use this node's identity: 10\.0\.0\.1:1 stays/)
  })

  it('is accepted as a reboot if it has a new boot ID and the heartbeats of the original have stopped', async () => {
    const { connect, clock } = await begin()
    const before = connect('n0')
    await before.hello()
    await clock.advance(5_001)
    await connect('n0').hello({ bootId: 'boot-2' })
    expect(before.closed).toMatchObject([{ code: 'ABORTED' }])
  })
})

describe("a node's desired state", () => {
  it('is sent only once all the records that it derives from are durable', async () => {
    const { connect, clock, submit } = await begin()
    const agent = connect('n0')
    await agent.hello()
    await agent.stored(agent.document()!.generation)

    const sent = agent.generations().length
    void submit('v1', 'n0')
    await clock.advance(FLUSH_MS)

    // Durable and gathered, but by now the state is ahead again.
    void submit('v2', 'n0')
    await clock.advance(5)
    expect(agent.generations().length).toBe(sent)
    await clock.advance(FLUSH_MS)
    expect(agent.generations().length).toBe(sent + 1)
    expect(agent.document()?.replicas.map(({ volume }) => volume)).toEqual(['v1', 'v2'])
  })

  it('is never sent if the store fails: the session ends instead', async () => {
    const { connect, clock, submit, breakStore } = await begin()
    const agent = connect('n0')
    await agent.hello()
    await agent.stored(agent.document()!.generation)

    const sent = agent.generations()
    void submit('v1', 'n0')
    await clock.advance(FLUSH_MS)
    breakStore()
    submit('v2', 'n0').catch(() => undefined)
    await clock.advance(1_000)
    expect(agent.generations()).toEqual(sent)
    expect(agent.closed.map(({ code }) => code)).toEqual(['UNAVAILABLE'])
  })

  it('batches changes that occur close together', async () => {
    const { connect, clock, submit } = await begin()
    const agent = connect('n0')
    await agent.hello()

    const { generation } = agent.document()!
    await agent.stored(generation)
    for (const name of ['v1', 'v2', 'v3']) void submit(name, 'n0')
    await clock.advance(100)
    expect(agent.generations()).toEqual([generation, generation + 3])
  })

  it('is sent again with a replica marked as provisioned after the agent first reports that replica', async () => {
    const { connect, clock, create, pipeline } = await begin()
    const agent = connect('n0')
    await agent.hello()
    await agent.stored(agent.document()!.generation)
    await create('v1', 'n0')
    await clock.advance(100)

    const { generation, replicas } = agent.document()!
    expect(replicas).toMatchObject([{ volume: 'v1', provisioned: false }])
    await agent.stored(generation)
    void agent.say({ type: 'observed', observed: convergedReport(pipeline.state, 'n0') })
    await clock.advance(100)

    const marked = { generation: generation + 1, replicas: [{ volume: 'v1', provisioned: true }] }
    expect(agent.document()).toMatchObject(marked)
  })

  it('is sent only if a change affects that node', async () => {
    const { connect, clock, create } = await begin()
    const agent = connect('n1')
    await agent.hello()
    await agent.stored(agent.document()!.generation)
    await create('v1', 'n0')
    await clock.advance(100)
    expect(agent.generations().length).toBe(1)
  })
})

describe('the next desired state update for an agent', () => {
  /** A host that has been sent a document and has not stored it, with another change waiting. */
  async function waiting() {
    const world = await begin()
    const { connect, clock, create } = world
    const agent = connect('n0')
    await agent.hello()
    await create('v1', 'n0')
    await clock.advance(100)

    const { generation } = agent.document()!
    return { ...world, agent, generation }
  }

  it('waits until the agent has stored the previous one', async () => {
    const { agent, clock, generation } = await waiting()
    expect(agent.generations()).toEqual([generation])
    await agent.stored(generation)
    await clock.advance(5)
    expect(agent.generations()).toEqual([generation, generation + 1])
  })

  it('is sent after a timeout even without an acknowledgement', async () => {
    const { agent, clock, generation } = await waiting()
    await clock.advance(9_000)
    expect(agent.generations()).toEqual([generation])
    await clock.advance(1_000)
    expect(agent.generations()).toEqual([generation, generation + 1])
  })

  it('is sent at once when the agent has caught up', async () => {
    const { agent, clock, generation, create } = await waiting()
    await agent.stored(generation)
    await agent.stored(generation + 1)
    await create('v2', 'n0')
    await clock.advance(100)
    expect(agent.generations().at(-1)).toBe(generation + 2)
  })
})

describe('status reports from an agent', () => {
  it('are split to fit store transactions, and count as handled only after all parts are committed', async () => {
    const { connect, clock, pipeline, submit } = await begin()
    const agent = connect('n0')
    await agent.hello()
    for (let i = 0; i < 40; i++) void submit(`v${i}`, 'n0')
    await clock.advance(1_000)

    const observed = convergedReport(pipeline.state, 'n0')
    let taken = false
    const said = agent.say({ type: 'observed', observed }).then(() => {
      taken = true
    })

    await clock.settle()
    expect(taken).toBe(false)
    await clock.advance(1_000)
    await said

    const phases = [...pipeline.state.volumes.values()].map(({ status }) => status.phase)
    expect(phases).toEqual(Array(40).fill('Ready'))
  })

  it('and heartbeats update the in-memory last-seen time, applied generation and metrics of the node', async () => {
    const { connect, clock, dispatcher } = await begin()
    const agent = connect('n0')
    await agent.hello()

    const seenAt = clock.now()
    const readings = { node: 'n0', collectedAt: 1, ...NO_METRICS }
    await clock.advance(3_000)
    await agent.say({ type: 'heartbeat', readings, ledgerGeneration: 0 })
    await agent.say({ type: 'observed', observed: reportOf({ appliedGeneration: 7 }) })
    expect(dispatcher.presence('n0')).toEqual({
      connected: true,
      lastSeenAt: seenAt + 3_000,
      appliedGeneration: 7,
      readings,
    })
    agent.session.ended()
    expect(dispatcher.presence('n0')).toMatchObject({
      connected: false,
      lastSeenAt: seenAt + 3_000,
    })
  })
})

describe('the list of what uses a volume on a node, such as mounts,', () => {
  it("is requested from the node's agent, and is still returned if the agent answers slowly", async () => {
    const { connect, dispatcher, clock } = await begin()
    const agent = connect('n0')
    await agent.hello({ tellsHolders: true })

    const first = dispatcher.holdersOf('n0', ['volume-a'])
    await clock.settle()

    const question = { type: 'holders', id: 1, volumeUids: ['volume-a'] }
    expect(agent.messages.at(-1)).toEqual(question)
    await agent.say({ type: 'holders', id: 1, holders: ['mounted at /srv/db'] })
    expect(await first).toEqual(['mounted at /srv/db'])

    const late = dispatcher.holdersOf('n0', ['volume-a'])
    await clock.advance(3_000)
    await agent.say({ type: 'holders', id: 2, holders: ['mounted at /srv/db'] })
    expect(await late).toEqual(['mounted at /srv/db'])
  })

  it('is unknown if the node is disconnected or its agent cannot tell', async () => {
    const { connect, dispatcher } = await begin()
    const agent = connect('n0')
    await agent.hello()

    const before = agent.messages.length
    expect(await dispatcher.holdersOf('n0', ['volume-a'])).toBeUndefined()
    expect(await dispatcher.holdersOf('n1', ['volume-a'])).toBeUndefined()
    expect(agent.messages).toHaveLength(before)
  })
})

describe('a VM console', () => {
  it('is relayed to the node until the node disconnects', async () => {
    const { connect, dispatcher } = await begin()
    const agent = connect('n0')
    await agent.hello()
    expect(dispatcher.openConsole('n0', 'm1')).toBeUndefined()

    const newer = connect('n0')
    await newer.hello({ opensConsoles: true })

    const output = dispatcher.openConsole('n0', 'm1')!.output(new AbortController().signal)
    expect(newer.messages.at(-1)).toMatchObject({ type: 'console', machineUid: 'm1' })
    await newer.say({ type: 'console', id: 1, data: Buffer.from('login:'), ended: '' })
    expect(await output[Symbol.asyncIterator]().next()).toMatchObject({ done: false })
    newer.session.ended()
    await expect(output[Symbol.asyncIterator]().next()).rejects.toThrow('has disconnected')
  })
})

describe('a screenshot request', () => {
  it('returns the image or error that the node sends, and fails if the node does not answer', async () => {
    const { clock, connect, dispatcher } = await begin()
    const agent = connect('n0')
    await agent.hello()
    await expect(dispatcher.captureScreen('n0', 'm1')).rejects.toThrow('cannot take screenshots')

    const newer = connect('n0')
    await newer.hello({ capturesScreens: true })

    const answer = async (png: string, refusal: string) => {
      const picture = dispatcher.captureScreen('n0', 'm1')
      const asked = newer.messages.at(-1) as { readonly id: number }
      expect(asked).toMatchObject({ type: 'screen', machineUid: 'm1' })
      await newer.say({ type: 'screen', id: asked.id, png: Buffer.from(png), refusal })
      return String(await picture)
    }

    expect(await answer('PNG', '')).toBe('PNG')
    await expect(answer('', 'it is off')).rejects.toThrow('it is off')

    const late = dispatcher.captureScreen('n0', 'm1')
    const told = expect(late).rejects.toThrow('no screenshot within 28 s')
    await clock.advance(28_000)
    await told
  })
})

describe('a node that opens a session', () => {
  it('counts as alive while its hello message is still being committed', async () => {
    const { connect, clock, dispatcher } = await begin()
    expect(dispatcher.presence('n0')).toBeUndefined()

    const said = connect('n0').hello()
    expect(dispatcher.presence('n0')).toMatchObject({ connected: false, lastSeenAt: clock.now() })
    await said
    expect(dispatcher.presence('n0')).toMatchObject({ connected: true })
  })
})

describe('a node that was marked offline', () => {
  const judge = (pipeline: Pipeline, node: string) =>
    pipeline.submit({
      type: 'SetNodePhase',
      stamp: { now: 1, actor: 'controller/node-liveness', uid: 'none' },
      node,
      phase: 'Offline',
      reason: 'silent',
    })

  it('loses its session, and is online again after its next hello message', async () => {
    const { connect, dispatcher, pipeline, clock } = await begin()
    const first = connect('n0')
    await first.hello()
    void judge(pipeline, 'n0')
    dispatcher.expel('n0')
    await clock.advance(FLUSH_MS)
    expect(first.closed.map(({ code }) => code)).toEqual(['UNAVAILABLE'])
    expect(phaseOf(pipeline, 'n0')).toBe('Offline')
    await connect('n0').hello()
    expect(phaseOf(pipeline, 'n0')).toBe('Online')
  })

  it('while its hello message was being committed has its session refused, and must reconnect to come online', async () => {
    const { connect, dispatcher, pipeline, clock } = await begin()
    const agent = connect('n0')
    const said = agent.say({ type: 'hello', hello: helloOf('n0', { bootId: 'boot-2' }) })
    void judge(pipeline, 'n0')
    dispatcher.expel('n0')

    const refused = expect(said).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    await clock.advance(100)
    await refused
    expect(agent.messages).toEqual([])
    await connect('n0').hello()
    expect(phaseOf(pipeline, 'n0')).toBe('Online')
  })
})

describe('stopping the dispatcher', () => {
  it('ends every session and sends nothing more', async () => {
    const { connect, dispatcher, clock, create } = await begin()
    const agents = [connect('n0'), connect('n1')]
    for (const agent of agents) await agent.hello()
    const error = new KeelsonError('UNAVAILABLE', 'loading anew')
    dispatcher.stop(error)
    expect(agents.map(({ closed }) => closed)).toEqual([[error], [error]])

    const sent = agents.map(({ messages }) => messages.length)
    await create('v1', 'n0')
    await clock.advance(20_000)
    expect(agents.map(({ messages }) => messages.length)).toEqual(sent)
    expect(clock.nextTimerAt()).toBeUndefined()
  })

  it('refuses a session whose hello message is still being processed, since it would never be served', async () => {
    const { connect, dispatcher, clock } = await begin()
    const agent = connect('n0')
    const said = agent.say({ type: 'hello', hello: helloOf('n0', { bootId: 'boot-2' }) })
    const error = new KeelsonError('UNAVAILABLE', 'loading anew')
    dispatcher.stop(error)

    const refused = expect(said).rejects.toBe(error)
    await clock.advance(100)
    await refused
    expect(agent.messages).toEqual([])
  })
})
