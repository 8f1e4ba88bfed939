import { describe, expect, it } from 'vitest'
import { convergedReport } from '../../testing/index.ts'
import { deriveDesiredState } from './desired-state.ts'
import { createDesiredStateCache, type SentDesiredState } from './desired-state-cache.ts'
import { type FakeAgent, startTestDispatcher } from './fixture.ts'

describe('an agent', () => {
  const types = ({ messages }: FakeAgent) => messages.map(({ type }) => type)

  it('gets the full desired state first, and then only deltas', async () => {
    using cluster = await startTestDispatcher()
    const { connect, clock, create, pipeline } = cluster
    const agent = connect('n0')
    await agent.hello()

    for (const name of ['v2', 'v1', 'v3']) {
      await agent.stored(agent.document()!.generation)
      await create(name, 'n0')
      await clock.advance(100)
    }

    expect(types(agent)).toEqual(['welcome', 'desired', 'delta', 'delta', 'delta'])
    expect(agent.messages.at(-1)).toMatchObject({
      delta: { next: { pools: [], replicas: [{ volume: 'v3' }] }, unnamed: [] },
    })
    expect(agent.document()).toEqual(deriveDesiredState(pipeline.state, 'n0'))
  })

  it("is sent a new volume without the coordinator recomputing the desired state of the node's other replicas", async () => {
    using cluster = await startTestDispatcher()
    const { clock, create, pipeline } = cluster
    const { state } = pipeline
    const agent = cluster.connect('n0')
    await agent.hello()
    for (const name of ['v1', 'v2']) await create(name, 'n0')
    const reported = agent.say({ type: 'observed', observed: convergedReport(state, 'n0') })
    await Promise.all([reported, clock.advance(100)])

    let sent: SentDesiredState | undefined
    const keeper = createDesiredStateCache({ state, checked: true, sentTo: () => sent })
    sent = keeper.next('n0', expect.unreachable).sent

    const before = sent.replicas.get('v1')
    await create('v3', 'n0')

    const delta = { next: { replicas: [{ volume: 'v3' }] } }
    expect(keeper.next('n0', expect.unreachable).message).toMatchObject({ delta })
    expect(sent.replicas.get('v1')).toBe(before)
  })

  it('gets the full desired state again in a new session, and after a long idle time', async () => {
    using cluster = await startTestDispatcher()
    const { connect, clock, create } = cluster
    await connect('n0').hello()

    const agent = connect('n0')
    await agent.hello()

    const { generation } = agent.document()!
    await clock.advance(60_000)
    await agent.stored(generation)
    await create('v1', 'n0')
    await clock.advance(100)
    expect(types(agent)).toEqual(['welcome', 'desired', 'desired'])
  })
})
