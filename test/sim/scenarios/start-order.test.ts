/** VMs start in their order across nodes, and stop in the reverse order. */
import type { VirtualMachineStartOrder } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'
import { postponeHealing } from './steps.ts'

const DELAY_MS = 20_000

/** Runs db, app and web with the orders 1 to 3 on n1, n2 and n3. */
async function createTiers(scenario: Scenario, first: Partial<VirtualMachineStartOrder> = {}) {
  const { createVm, guestsOf, run, state, until, wait } = scenario
  await postponeHealing(scenario)

  for (const [index, name] of ['db', 'app', 'web'].entries()) {
    const toNode = `n${index + 1}`
    if ((await createVm(name, 3)) !== toNode) await run('MoveVirtualMachine', { name, toNode })

    await until(() => guestsOf(name).join() === toNode)

    const startOrder = {
      order: index + 1,
      waitForGuestAgent: false,
      delaySeconds: DELAY_MS / 1_000,
      timeoutSeconds: 0,
      ...(index === 0 && first),
    }

    const spec = { ...state().virtualMachines.get(name)!.spec, startOrder }
    const unchanged = { setLabels: {}, removeLabels: [], expectedResourceVersion: 0 }
    await run('UpdateVirtualMachine', { name, spec, ...unchanged })
  }

  await wait(2 * DELAY_MS)
}

/** Waits for each guest in turn, and checks that the later ones have yet to start. */
async function expectStartsInOrder({ guestsOf, until }: Scenario, names: readonly string[]) {
  for (const [index, name] of names.entries()) {
    const waitedMs = await until(() => guestsOf(name).length > 0)
    if (index > 0) expect(waitedMs).toBeGreaterThanOrEqual(DELAY_MS - 100)

    expect(names.slice(index + 1).flatMap(guestsOf)).toEqual([])
  }
}

it('stops in the reverse order at a shutdown, and starts in order afterward', () =>
  runScenario({}, async (scenario) => {
    const { guestsOf, run, until, wait } = scenario
    await createTiers(scenario)

    const running = () => ['db', 'app', 'web'].filter((name) => guestsOf(name).length > 0)
    await run('ShutDownCluster', { force: false })

    for (const remaining of [['db', 'app'], ['db'], []]) {
      await until(() => running().length <= remaining.length, 10)
      expect(running()).toEqual(remaining)
    }

    await wait(10_000)
    await run('StartCluster', { connectedNodes: ['n1', 'n2', 'n3'], withoutNodes: [] })
    await expectStartsInOrder(scenario, ['db', 'app', 'web'])
  }))

it.each([1_000, 60_000])('starts in order after a power failure of %d ms', (outageMs) =>
  runScenario({}, async (scenario) => {
    const { faults, wait } = scenario
    await createTiers(scenario)

    for (const node of ['n1', 'n2', 'n3']) faults.powerOff(node)
    await wait(outageMs)
    faults.repair((nodes) => !nodes.includes('n1'))
    await wait(3_000)
    faults.repair()
    await expectStartsInOrder(scenario, ['db', 'app', 'web'])
  }),
)

it('starts in order at a failover, and leaves the running VMs alone', () =>
  runScenario({}, async (scenario) => {
    const { faults, guestsOf, isWriting, run, until } = scenario
    await createTiers(scenario)
    await run('MoveVirtualMachine', { name: 'web', toNode: 'n1' })
    await until(() => guestsOf('web').join() === 'n1')
    await scenario.wait(10_000)

    faults.powerOff('n1')
    await expectStartsInOrder(scenario, ['db', 'web'])
    expect([guestsOf('app'), isWriting('app')]).toEqual([['n2'], true])
  }))

it('waits for a silent guest agent only until the timeout, and says so', () =>
  runScenario({}, async (scenario) => {
    const { guestsOf, run, state, until, wait } = scenario
    await createTiers(scenario, { waitForGuestAgent: true, timeoutSeconds: 90 })
    await run('ShutDownCluster', { force: false })
    await wait(30_000)
    await run('StartCluster', { connectedNodes: ['n1', 'n2', 'n3'], withoutNodes: [] })

    await wait(85_000)
    expect([guestsOf('db').length, guestsOf('app').length]).toEqual([1, 0])
    expect(state().virtualMachines.get('app')!.status.engine?.message).toBe(
      'waiting for db, which is earlier in the start order',
    )

    expect(await until(() => guestsOf('app').length > 0)).toBeLessThan(10_000)
    expect([...state().events.values()].map(({ reason }) => reason)).toContain('StartOrderTimedOut')
  }))
