/** VM failover with the real drivers and watchdog. Times are simulated, so they are exact. */
import { expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  completeDisks,
  createRemoteVm,
  expectRepaired,
  kernelOf,
  migrateVm,
  nodesOf,
  postponeHealing,
  statusOf,
} from './steps.ts'

function withVm(
  replicas: number,
  script: (scenario: Scenario, home: string) => Promise<unknown>,
): Promise<void> {
  return runScenario({ nodes: 3 }, async (scenario) => {
    await scenario.run('UpdateSettings', { values: { 'replication.heal-after': 600_000 } })
    await script(scenario, await scenario.createVm('web', replicas))
  })
}

function untilMoved({ guestsOf, isWriting, until }: Scenario, home: string): Promise<number> {
  return until(() => guestsOf('web').some((node) => node !== home) && isWriting('web'))
}

it.each([2, 3])('restarts a VM with %d replicas within 40 s of a power cut', (replicas) =>
  withVm(replicas, async (scenario, home) => {
    scenario.faults.powerOff(home)
    expect(await untilMoved(scenario, home)).toBeLessThan(40_000)
  }),
)

it('restarts a VM with 3 replicas beside the other two when only replication fails', () =>
  withVm(3, async (scenario, home) => {
    scenario.faults.cutReplication(home)
    await untilMoved(scenario, home)
    await expectRepaired(scenario)
  }))

it('leaves a VM with 2 replicas running as the sole copy when only replication fails', () =>
  withVm(2, async (scenario, home) => {
    const { faults, guestsOf, isWriting, wait } = scenario
    faults.cutReplication(home)
    await wait(90_000)

    expect([guestsOf('web'), isWriting('web')]).toEqual([[home], true])
    expect(completeDisks(scenario, 'web-root')).toEqual([home])
    await expectRepaired(scenario)
  }))

it.each([
  ['isolate', 15_000],
  ['cutReplication', 15_000],
  ['cutControl', 120_000],
  ['killAgent', 120_000],
] as const)('restarts nothing after %s for %d ms', (fault, durationMs) =>
  withVm(3, async ({ faults, guestsOf, isWriting, state, wait }, home) => {
    const startedAt = () => state().virtualMachines.get('web')!.status.startedAt
    await wait(2_000)

    const before = startedAt()

    const repair = faults[fault](home)
    await wait(durationMs)
    repair()
    await wait(60_000)
    expect([guestsOf('web'), startedAt(), isWriting('web')]).toEqual([[home], before, true])
  }),
)

it('kills the old guest before the failover, although its agent died as its grant ended', () =>
  withVm(2, async (scenario, home) => {
    const { faults, guestsOf, until, wait } = scenario
    const stage = () => statusOf(scenario, 'web-root').soleCopies?.[0]?.stage

    const repair = faults.cutReplication(home)
    await until(() => stage() === 'Alone')
    await wait(3_000)
    repair()
    await until(() => stage() === 'Guarded' || stage() === undefined, 1)

    faults.killAgent(home)
    await wait(5_000)
    faults.cutReplication(home)
    await untilMoved(scenario, home)
    expect(guestsOf('web')).toHaveLength(1)
  }))

it("kills the old guest before the failover, although its node's agent died long before the partition", () =>
  withVm(3, async (scenario, home) => {
    scenario.faults.killAgent(home)
    await scenario.wait(120_000)
    scenario.faults.cutReplication(home)

    await untilMoved(scenario, home)
    expect(scenario.guestsOf('web')).not.toContain(home)
  }))

it('kills the old guest before the failover, although its node never learned that the failover delay was shortened', () =>
  withVm(3, async (scenario, home) => {
    await scenario.run('UpdateSettings', { values: { 'vm.failover-after': 120_000 } })
    await scenario.wait(2_000)
    scenario.faults.isolate(home)
    await scenario.run('UpdateSettings', { values: { 'vm.failover-after': 15_000 } })

    await untilMoved(scenario, home)
    expect(scenario.guestsOf('web')).not.toContain(home)
  }))

/** The new node is too slow to promote, so the old one regains quorum as the only primary. */
it.each([
  ['self-fenced', 15_000],
  ['self-fenced', 60_000],
  ['rebooted', 60_000],
])(
  'runs only one guest if the %s old node regains replication for %d ms after the failover',
  (fate, healedMs) =>
    withVm(3, async (scenario, home) => {
      const { faults, state, until, wait } = scenario
      const node = () => state().virtualMachines.get('web')!.status.node
      faults.cutControl(home)

      const heal = fate === 'rebooted' ? faults.powerOff(home) : faults.cutReplication(home)

      await until(() => node() !== home, 1)

      const startAgent = faults.killAgent(node())
      await wait(1_000)
      heal()
      await wait(healedMs)

      faults.cutReplication(home)
      startAgent()
      await untilMoved(scenario, home)
    }),
)

it('restarts a self-fenced VM without a coordinator once quorum is back', () =>
  withVm(3, async ({ faults, guestsOf, isWriting, until }, home) => {
    faults.stopCoordinator()
    const heal = faults.cutReplication(home)
    await until(() => guestsOf('web').length === 0)

    heal()
    await until(() => isWriting('web'))
  }))

it('says why the volume of a starting VM cannot be attached', () =>
  runScenario({ drbd: 8 }, async ({ createVm, faults, run, state, until, wait }) => {
    const home = await createVm('web', 2)
    faults.cutReplication(home)
    await wait(20_000)
    faults.powerOff(home)
    await wait(10_000)
    await run('ConfirmNodeOff', { node: home, why: 'powered off' })

    const { virtualMachines } = state()
    const ready = () =>
      virtualMachines.get('web')!.status.conditions.find((c) => c.type === 'Ready')

    await until(() => ready()?.reason === 'AttachRefused')
    expect(ready()?.message).toMatch(/may be outdated.*keelson volume attach web-root .* --force/)
  }))

it('starts a VM on another node if the replica on its own node was removed during a cluster shutdown', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { faults, isWriting, run, state, until } = scenario
    const [home = ''] = await createRemoteVm(scenario)

    // A shutdown releases the volume, but keeps the VM's placement.
    await run('ShutDownCluster', { force: true })
    await until(() => !state().volumes.get('web-root')!.status.writers)

    // The VM holds its replica only while that node is online.
    const boot = faults.powerOff(home)
    await until(() => state().nodes.get(home)!.status.phase === 'Offline')
    await run('RemoveReplica', { volume: 'web-root', node: home })
    boot()
    await until(() => state().nodes.get(home)!.status.phase === 'Online')
    await run('StartCluster', { connectedNodes: ['n1', 'n2', 'n3'], withoutNodes: [] })

    await until(() => isWriting('web'))
  }))

it('starts no second guest when the agent of the old node restarts', () =>
  withVm(3, async (scenario, home) => {
    const { faults, guestsOf, wait } = scenario
    const startAgent = faults.killAgent(home)
    faults.isolate(home)
    await untilMoved(scenario, home)

    // The agent knows nothing of its volumes until the pool answers.
    faults.slowPool(home, 600_000)
    startAgent()
    await wait(60_000)
    expect(guestsOf('web')).not.toContain(home)
  }))

it('restarts a VM whose diskless node reaches no replica', () =>
  runScenario({}, async (scenario) => {
    await postponeHealing(scenario)
    const [, , node = ''] = await createRemoteVm(scenario)
    await migrateVm(scenario, node)
    expect(kernelOf(scenario, node)?.disk).toBe('Diskless')

    scenario.faults.cutReplication(node)
    expect(await untilMoved(scenario, node)).toBeLessThan(60_000)
  }))

it('does not let a pending live migration delay a failover', () =>
  withVm(3, async (scenario, home) => {
    scenario.faults.cutReplication(home)
    await scenario.run('MoveVirtualMachine', { name: 'web', toNode: '' })

    expect(await untilMoved(scenario, home)).toBeLessThan(60_000)
  }))

it('restarts a VM whose diskless node loses access to the replicas before it is promoted to primary', () =>
  runScenario({}, async (scenario) => {
    const { faults, run, state, until } = scenario
    await postponeHealing(scenario)
    const [home = '', , node = ''] = await createRemoteVm(scenario)

    // A VM whose source reboots during a live migration starts on the target.
    faults.cutReplication(node)
    await run('MoveVirtualMachine', { name: 'web', toNode: node })
    faults.powerOff(home)()
    await until(() => state().virtualMachines.get('web')!.status.node === node)

    expect(await untilMoved(scenario, node)).toBeLessThan(60_000)
  }))

it('needs no fencing of a node on which the only replica was never promoted', () =>
  runScenario({}, async (scenario) => {
    const { faults, guestsOf, isWriting, run, state, until, wait } = scenario
    const [home = '', peer = ''] = await createRemoteVm(scenario)
    await run('RemoveReplica', { volume: 'web-root', node: peer })
    await wait(10_000)

    const boot = faults.powerOff(home)
    await until(() => state().nodes.get(home)?.status.phase === 'Offline')
    await run('ConfirmNodeOff', { node: home, why: 'test' })
    await wait(15_000)

    const { node } = state().virtualMachines.get('web')!.status
    expect(node).not.toBe(home)
    faults.isolate(node)
    boot()

    await until(() => isWriting('web'))
    expect(guestsOf('web')).not.toContain(node)
  }))

it('needs no fencing of a node that has lost its replica, and could not attach the volume', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, isWriting, run, state, until, wait } = scenario
    const setDelay = (delayMs: number) =>
      run('UpdateSettings', { values: { 'vm.failover-after': delayMs } })

    // Healing replaces the replica before the VM is due to fail over.
    await setDelay(90_000)
    const home = await createVm('web', 2)
    const boot = faults.powerOff(home)
    await until(() =>
      statusOf(scenario, 'web-root').replicas.some(({ phase }) => phase === 'Deleting'),
    )
    boot()
    await wait(5_000)

    const { node } = statusOf(scenario, 'web-root').replicas[0]!
    await run('RemoveReplica', { volume: 'web-root', node })
    await wait(2_000)
    expect(state().virtualMachines.get('web')!.status).toMatchObject({ node: home })

    await setDelay(30_000)
    faults.isolate(home)
    await until(() => isWriting('web'))
  }))

it('promises no failover to a VM whose rescue disk is only on the offline node', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, isWriting, run, state, until, wait } = scenario
    const home = await createVm('web', 3)
    const status = () => state().virtualMachines.get('web')!.status
    const spec = { url: 'https://images.invalid/os', sha256: 'a'.repeat(64), sha512: '' }
    await run('CreateImage', { name: 'os', labels: {}, spec })
    await wait(3_000)

    // Without other nodes to place it on, the rescue disk gets one replica.
    const cuts = nodesOf(scenario, 'web-root')
      .filter((node) => node !== home)
      .map(faults.cutControl)

    await wait(10_000)
    await run('RescueVirtualMachine', { name: 'web', image: 'os', sshKeys: [] })
    for (const repair of cuts) repair()
    await until(
      () => status().rescue && state().runningOperations().length === 0 && isWriting('web'),
    )

    faults.powerOff(home)
    await wait(40_000)
    expect(status().conditions.find(({ type }) => type === 'Ready')?.message).toContain(
      `every write to volume web-rescue; bring ${home} back`,
    )
  }))
