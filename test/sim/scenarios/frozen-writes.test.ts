/** A frozen write keeps every resync from starting, so nothing that thaws it may need a resync. */
import { expect, it } from 'vitest'
import { findDevice } from '../devices.ts'
import { runScenario, type Scenario } from '../scenario.ts'
import { ATTACH, expectRepaired, kernelOf, nodesOf, statusOf, untilWritten } from './steps.ts'

/** Attaches a volume on two nodes, as a live migration does. Only the first one writes. */
async function shareVolume(scenario: Scenario, replicas: number = 3): Promise<string[]> {
  await scenario.createVolume('v', { replicas })

  const nodes = nodesOf(scenario)
  const [source = '', target = ''] = nodes
  await scenario.run('AttachVolume', { ...ATTACH, node: source })
  await untilWritten(scenario)
  await scenario.run('AttachVolume', { ...ATTACH, node: target, sharedMs: 600_000 })
  await scenario.until(() => kernelOf(scenario, target)?.role === 'Primary')
  return nodes
}

it('resumes the source of a migration that has ended while its peers rebooted', () =>
  runScenario({}, async (scenario) => {
    const { faults, host, world } = scenario
    const [source = '', target = '', third = ''] = await shareVolume(scenario)
    void world.journal.write(findDevice(host(source), 'v')!)

    const reconnect = faults.cutReplication(source)
    for (const peer of [target, third]) faults.powerOff(peer)()
    await scenario.wait(3_000)
    await scenario.run('DetachVolume', { volume: 'v', node: target })
    await scenario.wait(3_000)
    expect(statusOf(scenario).writers).toEqual([{ node: source, stage: 'Attached' }])

    reconnect()

    expect(await untilWritten(scenario)).toBeLessThan(15_000)
    await expectRepaired(scenario)
  }))

it('adds no replica that would freeze the source of a migration', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const [, target = '', , node = ''] = await shareVolume(scenario)
    scenario.faults.cutReplication(target)
    await scenario.wait(3_000)

    const refusal = await scenario.attempt('AddReplica', { volume: 'v', node, pool: '' })

    expect(refusal?.message).toContain('try again shortly')
    await scenario.wait(3_000)
    await untilWritten(scenario)
  }))

it('lets the frozen target of a migration on DRBD 8.4 take over, if the source dies without a grant', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { faults, run, state, until } = scenario
    const [source = '', target = ''] = await shareVolume(scenario, 2)

    // The source confirms the detach, and is cut off before the target has stepped down.
    const restartAgent = faults.killAgent(target)
    await run('DetachVolume', { volume: 'v', node: target })
    await scenario.wait(500)
    faults.isolate(source)
    restartAgent()
    await until(() => kernelOf(scenario, target)?.role === 'Secondary')
    expect(statusOf(scenario).discardingNode).toBe(target)

    faults.powerOff(source)
    await until(() => state().nodes.get(source)?.status.phase === 'Offline')
    await run('ConfirmNodeOff', { node: source, why: 'test' })
    await run('DetachVolume', { volume: 'v', node: source })
    await run('AttachVolume', { ...ATTACH, node: target })

    await untilWritten(scenario)
    await expectRepaired(scenario)
    expect(statusOf(scenario).discardingNode).toBeUndefined()
  }))

it('lets a pair of DRBD 8.4 go on without a second primary that dies before its detach', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { faults, run } = scenario
    const [, target = ''] = await shareVolume(scenario, 2)

    faults.powerOff(target)
    await run('DetachVolume', { volume: 'v', node: target })
    expect(await untilWritten(scenario)).toBeLessThan(15_000)
    await expectRepaired(scenario)
  }))

it.each(['left', 'rebooted'])(
  'frees a frozen source of DRBD 8.4 after its target has written and %s',
  (end) =>
    runScenario({ drbd: 8 }, async (scenario) => {
      const { faults, host, run, until } = scenario
      const [source = '', target = ''] = await shareVolume(scenario, 2)

      const rejoin = faults.isolate(source)
      const pending = Promise.allSettled([
        scenario.world.journal.write(findDevice(host(source), 'v')!),
      ])

      await run('DetachVolume', { volume: 'v', node: source })
      await untilWritten(scenario)
      await run('DetachVolume', { volume: 'v', node: target })
      await until(() => statusOf(scenario).writers?.length === 1)
      if (end === 'rebooted') faults.powerOff(target)()

      rejoin()
      await until(() => kernelOf(scenario, source)?.role === 'Secondary')
      expect(await pending).toMatchObject([{ status: 'rejected' }])
      await expectRepaired(scenario)
    }),
)

it('keeps the frozen source of a migration primary when it meets the third replica first', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, host, run, until, wait } = scenario
    const source = await createVm('web', 3)
    const [target = '', third = ''] = nodesOf(scenario, 'web-root').filter((one) => one !== source)
    await run('MoveVirtualMachine', { name: 'web', toNode: target })
    await until(() => kernelOf(scenario, target)?.role === 'Primary', 10)

    // The guest's write reaches only its own disk.
    faults.stopCoordinator()
    faults.killAgent(source)
    void scenario.world.journal.write(findDevice(host(source), 'web-root')!)
    faults.cutLink(source, target)
    const reachThird = faults.cutLink(source, third)
    reachThird()
    await wait(3_000)

    expect(kernelOf(scenario, source)?.role).toBe('Primary')
    await expectRepaired(scenario)
  }))

it('records no split brain between two primaries of DRBD 8.4 that froze before they wrote', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { createVm, faults, run, until, wait } = scenario
    const from = await createVm('web', 2)
    const to = nodesOf(scenario, 'web-root').find((node) => node !== from)!
    await run('MoveVirtualMachine', { name: 'web', toNode: to })
    await until(() => kernelOf(scenario, to)?.role === 'Primary', 1)

    // The target does not hear that it is to step down, so the two meet again as primaries.
    const startCoordinator = faults.stopCoordinator()
    const reconnect = faults.cutLink(from, to)
    await wait(2_000)
    reconnect()
    await wait(4_000)
    expect([from, to].map((node) => kernelOf(scenario, node)?.role)).toEqual(['Primary', 'Primary'])

    startCoordinator()
    await expectRepaired(scenario)

    const { conditions } = statusOf(scenario, 'web-root')
    expect(conditions.map(({ type }) => type)).not.toContain('SplitBrain')
  }))
