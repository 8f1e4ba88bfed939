/** Two primaries that a client such as KubeVirt drives, without a check of their link. */
import { describe, expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  ATTACH,
  completeDisks,
  createRemoteVolume,
  expectNoWrites,
  expectRepaired,
  kernelOf,
  nodesOf,
  postponeHealing,
  statusOf,
  untilWritten,
} from './steps.ts'

/** Adds a second primary without an application. */
async function share(scenario: Scenario, source: string, target: string): Promise<void> {
  const { mounts, run, until } = scenario
  await run('AttachVolume', { ...ATTACH, node: target, sharedMs: 600_000 })
  mounts.remove('v')
  mounts.add(source, 'v')
  await until(() => kernelOf(scenario, target)?.role === 'Primary')
}

/** The application moves to the target before the source is detached, as a guest does. */
async function handOver(scenario: Scenario, source: string, target: string): Promise<void> {
  const { mounts, run, wait } = scenario
  mounts.remove('v')
  mounts.add(target, 'v')
  await wait(3_000)

  await run('DetachVolume', { volume: 'v', node: source })
  await untilWritten(scenario)
  expect(completeDisks(scenario)).toContain(target)
}

async function startWriter(scenario: Scenario, node: string): Promise<void> {
  await postponeHealing(scenario)
  await scenario.run('AttachVolume', { ...ATTACH, node })
  await untilWritten(scenario)
}

/** Neither primary may write while they are apart, and the target takes over afterward. */
async function partAndHandOver(scenario: Scenario, source: string, target: string): Promise<void> {
  const reconnect = scenario.faults.cutLink(source, target)
  await scenario.wait(1_000)
  await expectNoWrites(scenario, 10_000)

  await handOver(scenario, source, target)
  reconnect()
  await expectRepaired(scenario)
}

it('a diskless target owes no resync for a source that has lost power', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const nodes = await createRemoteVolume(scenario, { replicas: 3 })
    const [source, target] = [nodes[0]!, nodes.at(-1)!]
    await startWriter(scenario, source)
    await share(scenario, source, target)

    const boot = scenario.faults.powerOff(source)
    await scenario.wait(15_000)
    boot()
    await scenario.wait(5_000)
    await scenario.run('DetachVolume', { volume: 'v', node: source })
    await scenario.wait(30_000)

    const { replication } = statusOf(scenario).replicas.find(({ node }) => node === target)!
    expect(replication?.peers.map(({ disk }) => disk)).toEqual(['UpToDate', 'UpToDate', 'UpToDate'])
  }))

describe('when the link between two primaries fails', () => {
  it.each([3, 4, 5])('the target of %i replicas keeps every write', (replicas) =>
    runScenario({ nodes: replicas }, async (scenario) => {
      await scenario.createVolume('v', { replicas })
      const [source = '', target = ''] = nodesOf(scenario)
      await startWriter(scenario, source)
      await share(scenario, source, target)
      await partAndHandOver(scenario, source, target)
    }),
  )

  it.each([2, 3])('a diskless source of %i replicas borrows no quorum', (replicas) =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const nodes = await createRemoteVolume(scenario, { replicas })
      const [source, target] = [nodes.at(-1)!, nodes[0]!]
      await startWriter(scenario, source)
      await share(scenario, source, target)
      await partAndHandOver(scenario, source, target)
    }),
  )

  it.each(['before', 'after'])(
    'a replica that was lost %s the second attach does not stand in for the target',
    (moment) =>
      runScenario({}, async (scenario) => {
        const { createVolume, faults, wait } = scenario
        await createVolume('v', { replicas: 3 })
        const [source = '', target = '', third = ''] = nodesOf(scenario)
        await startWriter(scenario, source)
        if (moment === 'after') await share(scenario, source, target)

        const powerOn = faults.powerOff(third)
        await wait(1_000)
        expect(await untilWritten(scenario)).toBeLessThan(5_000)
        if (moment === 'before') await share(scenario, source, target)

        powerOn()
        await wait(20_000)
        await partAndHandOver(scenario, source, target)
      }),
  )
})

it('resumes the source within seconds after the target has lost power', () =>
  runScenario({}, async (scenario) => {
    await scenario.createVolume('v', { replicas: 3 })
    const [source = '', target = ''] = nodesOf(scenario)
    await startWriter(scenario, source)
    await share(scenario, source, target)

    scenario.faults.powerOff(target)
    await scenario.wait(1_000)
    expect(await untilWritten(scenario)).toBeLessThan(5_000)
  }))

it('hands over beside a replica whose agent is down', () =>
  runScenario({}, async (scenario) => {
    await scenario.createVolume('v', { replicas: 3 })
    const [source = '', target = '', third = ''] = nodesOf(scenario)
    await startWriter(scenario, source)

    scenario.faults.killAgent(third)
    await share(scenario, source, target)
    await partAndHandOver(scenario, source, target)
  }))

it('grants no sole copy to a frozen source of DRBD 8.4 that is to discard its changes', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { createVolume, faults, run, until, wait } = scenario
    await postponeHealing(scenario)
    await createVolume('v', { replicas: 2 })

    const [source = '', target = ''] = nodesOf(scenario)
    await run('AttachVolume', { ...ATTACH, node: source })
    await untilWritten(scenario)
    await run('AttachVolume', { ...ATTACH, node: target, sharedMs: 60_000 })
    await until(() => statusOf(scenario).dualPrimary?.primaries)

    faults.cutLink(source, target)
    await wait(3_000)
    await run('DetachVolume', { volume: 'v', node: source })
    await until(() => statusOf(scenario).discardingNode, 1)
    faults.destroy(source)
    await run('DetachVolume', { volume: 'v', node: target })
    await wait(20_000)

    await run('ConfirmNodeOff', { node: source, why: 'destroyed' })
    await run('LoseNode', { node: source, acceptDataLoss: false })
    await expectRepaired(scenario)
  }))

it.each([8, 9] as const)(
  'runs a VM that stopped during a migration on a target that has missed writes: DRBD %i',
  (drbd) =>
    runScenario({ drbd }, async (scenario) => {
      const { createVm, faults, guestsOf, isWriting, run, state, until, wait } = scenario
      await postponeHealing(scenario)

      const source = await createVm('web', 2)
      const status = () => statusOf(scenario, 'web-root')
      const toNode = status().replicas.find(({ node }) => node !== source)!.node
      const setRunPolicy = (runPolicy: 'Always' | 'Halted') =>
        run('UpdateVirtualMachine', {
          name: 'web',
          setLabels: {},
          removeLabels: [],
          expectedResourceVersion: 0,
          runPolicy,
        })

      await run('MoveVirtualMachine', { name: 'web', toNode })
      await until(() => kernelOf(scenario, toNode)?.role === 'Primary', 1)
      faults.isolate(toNode)
      await wait(5_000)
      await setRunPolicy('Halted')
      await until(() => status().soleCopies && guestsOf('web').length === 0, 1)
      await setRunPolicy('Always')
      await wait(1_000)
      expect(state().virtualMachines.get('web')!.status.node).toBe(toNode)

      faults.repair()
      await until(() => isWriting('web'))
      await expectRepaired(scenario)
    }),
)
