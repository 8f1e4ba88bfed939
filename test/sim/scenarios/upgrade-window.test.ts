/** An agent from before the upgrade window connects, although `cluster upgrade` would refuse. */
import { expect, it } from 'vitest'
import { oldAgentFindings } from '../../../coordinator/src/telemetry/findings/old-agents.ts'
import { runScenario, type Scenario } from '../scenario.ts'

/** Restarts a node's agent as 0.4.0. Counts its desired states, and can upgrade it again. */
function runOldAgent({ faults, world: { network } }: Scenario, oldNode: string) {
  const { transport } = network
  const agent = {
    desiredStates: 0,
    upgrade() {
      network.transport = transport
      faults.killAgent(oldNode)()
    },
  }

  network.transport = (node) => ({
    async connect(signal) {
      const link = await transport(node).connect(signal)
      if (node !== oldNode) return link

      return {
        ...link,
        send: (message) =>
          link.send(
            message.type === 'hello'
              ? { ...message, hello: { ...message.hello, agentVersion: '0.4.0' } }
              : message,
          ),
        async *[Symbol.asyncIterator]() {
          for await (const message of link) {
            if (message.type === 'desired' || message.type === 'delta') agent.desiredStates++

            yield message
          }
        },
      }
    },
  })

  faults.killAgent(oldNode)()
  return agent
}

it('stays Online with its guest, gets no new work, and catches up once it is upgraded', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { attempt, createVm, guestsOf, isWriting, run, state, until, wait } = scenario
    const replicasOf = (name: string) =>
      state()
        .volumes.get(`${name}-root`)!
        .status.replicas.map(({ node }) => node)

    const findings = () => oldAgentFindings(state())[0]!.cases.map(({ subject }) => subject)

    const node = await createVm('web', 3)
    const replicas = replicasOf('web')
    const agent = runOldAgent(scenario, node)
    await wait(180_000)

    const events = [...state().table('event').values()].map(({ reason }) => reason)
    expect(events).not.toContain('NodeOffline')
    expect([guestsOf('web'), isWriting('web'), replicasOf('web')]).toEqual([[node], true, replicas])
    expect(findings()).toEqual([`node/${node}`])

    await createVm('next', 3)
    expect([...guestsOf('next'), ...replicasOf('next')]).not.toContain(node)

    const move = { name: 'next', toNode: node }
    expect(await attempt('MoveVirtualMachine', move)).toMatchObject({
      details: expect.arrayContaining([expect.stringContaining('agent 0.4.0 must be upgraded')]),
    })

    await run('MoveVirtualMachine', { name: 'web', toNode: '' })
    await wait(20_000)
    expect([agent.desiredStates, guestsOf('web'), isWriting('web')]).toEqual([0, [node], true])

    agent.upgrade()
    await until(() => isWriting('web') && !guestsOf('web').includes(node))
    expect(findings()).toEqual([])
  }))

it('does not take back a VM that failed over while its node was off', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, guestsOf, isWriting, state, until, wait } = scenario
    const node = await createVm('web', 3)
    const powerOn = faults.powerOff(node)
    await until(() => isWriting('web') && !guestsOf('web').includes(node))

    const guests = guestsOf('web')
    runOldAgent(scenario, node)
    powerOn()
    await wait(120_000)

    expect(state().nodes.get(node)?.status).toMatchObject({
      phase: 'Online',
      agentVersion: '0.4.0',
    })
    expect([guestsOf('web'), isWriting('web')]).toEqual([guests, true])
  }))
