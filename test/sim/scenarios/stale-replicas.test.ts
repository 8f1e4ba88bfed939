/** Two stale replicas can have quorum, and a diskless writer can write to any one disk. */
import { expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  ATTACH,
  completeDisks,
  createRemoteVm,
  createRemoteVolume,
  expectNoWrites,
  expectRepaired,
  kernelOf,
  migrateVm,
  nodesOf,
  postponeHealing,
  statusOf,
  untilWritten,
} from './steps.ts'

const ON_CLIENT = { ...ATTACH, node: 'n4' }

async function startDisklessWriter(scenario: Scenario): Promise<void> {
  await createRemoteVolume(scenario, { replicas: 3, nodes: ['n1', 'n2', 'n3'] })
  await scenario.run('AttachVolume', ON_CLIENT)
  await untilWritten(scenario)
}

/** Only n3 gets the last writes, under a grant. Then n1 and n2 meet alone. */
async function formStaleQuorum(scenario: Scenario): Promise<void> {
  const { faults, host, until } = scenario
  const rejoin = faults.isolate('n2')
  faults.cutLink('n1', 'n4')
  await untilWritten(scenario)

  faults.isolate('n3')
  faults.cutReplication('n4')
  rejoin()
  await until(() => host('n2').replicated.list()[0]?.quorum)
  expect(host('n2').replicated.list()[0]?.disk).toBe('UpToDate')
}

it('keeps the only up-to-date replica when stale replicas form a quorum', () =>
  runScenario({ nodes: 5 }, async (scenario) => {
    const { attempt, faults, run, wait } = scenario
    await startDisklessWriter(scenario)
    await formStaleQuorum(scenario)
    await wait(5_000)
    await run('DetachVolume', { volume: 'v', node: 'n4' })
    await wait(60_000)

    const refusal = await attempt('AttachVolume', { ...ATTACH, node: 'n2' })
    expect(refusal?.details.join()).toContain('n3 may have writes that n2 lacks')
    expect(completeDisks(scenario)).toEqual(['n3'])

    faults.repair()
    await wait(20_000)
    await run('AttachVolume', { ...ATTACH, node: 'n2' })
    await untilWritten(scenario)
  }))

it('freezes a diskless writer that reaches one of three replicas until a coordinator returns', () =>
  runScenario({ nodes: 5 }, async (scenario) => {
    const { faults } = scenario
    await startDisklessWriter(scenario)

    const startCoordinator = faults.stopCoordinator()
    faults.isolate('n2')
    faults.cutLink('n1', 'n4')
    await expectNoWrites(scenario, 30_000)

    startCoordinator()
    await untilWritten(scenario)
    await expectRepaired(scenario)
  }))

it.each(['with', 'without'])(
  'keeps a diskless writer from using a quorum of stale replicas after it reboots %s a coordinator',
  (kind) =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const { attempt, faults, wait } = scenario
      await startDisklessWriter(scenario)
      await formStaleQuorum(scenario)

      const restart = kind === 'without' ? faults.stopCoordinator() : undefined
      faults.powerOff('n4')
      faults.repair((nodes) => nodes.includes('n4') && !nodes.includes('n3'))
      await wait(20_000)
      restart?.()
      await wait(30_000)
      expect((await attempt('AttachVolume', ON_CLIENT))?.message).toContain('n3 may have writes')
      await expectNoWrites(scenario, 10_000)

      faults.repair()
      await untilWritten(scenario)
    }),
)

it('promotes a rebooted diskless writer again although the coordinator is down', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    await startDisklessWriter(scenario)
    scenario.faults.stopCoordinator()
    await untilWritten(scenario)

    scenario.faults.powerOff('n4')()
    await scenario.wait(10_000)
    expect(kernelOf(scenario, 'n4')?.role).toBe('Primary')
  }))

it('has a rebooted diskless writer wait for a replica that is down, which could have its writes', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { faults } = scenario
    await postponeHealing(scenario)
    await startDisklessWriter(scenario)
    const powerOn = faults.powerOff('n1')
    await untilWritten(scenario)

    faults.powerOff('n4')()
    await expectNoWrites(scenario, 30_000)
    expect(JSON.stringify(statusOf(scenario).conditions)).toContain('bring n1 back')

    powerOn()
    await untilWritten(scenario)
  }))

it('resends a suspended write of a diskless writer to the replica that missed it', () =>
  runScenario({}, async (scenario) => {
    const { faults, run, wait, world } = scenario
    const [a = '', b = '', writer = ''] = await createRemoteVolume(scenario, { replicas: 2 })
    await run('AttachVolume', { ...ATTACH, node: writer })
    await untilWritten(scenario)

    world.replication.dropPackets(writer, a)
    await wait(3_000)

    const repairs = [faults.cutLink(writer, b), faults.cutLink(writer, a)]
    await wait(1_000)
    faults.cutLink(a, b)

    for (const repair of repairs) {
      repair()
      await wait(1_000)
    }

    faults.repair()
    await wait(1_000)
    faults.cutLink(writer, b)
    await untilWritten(scenario)
  }))

it('resyncs a write that a migration target missed when its link to the diskless source node failed', () =>
  runScenario({}, async (scenario) => {
    const { faults, host, run, until, wait, world } = scenario
    const [target = '', other = '', source = ''] = await createRemoteVm(scenario)
    await migrateVm(scenario, source)

    for (const guest of host(source).vms.guests.values()) guest.isBusy = true
    await run('MoveVirtualMachine', { name: 'web', toNode: target })
    await until(() => host(target).vms.guests.size > 0)
    world.replication.dropPackets(source, target)
    await wait(2_000)

    const reconnect = faults.cutLink(source, target)
    await wait(3_000)
    reconnect()

    // DRBD does not resync a primary, so the target has to step down first.
    await until(() => host(target).replicated.list()[0]?.role === 'Secondary')
    await wait(10_000)

    faults.isolate(other)
    await untilWritten(scenario)
  }))

it('names the link that an empty replica needs before it can be used', () =>
  runScenario({}, async (scenario) => {
    const { attempt, createVolume, faults, run, wait } = scenario
    await createVolume('v', { replicas: 2, nodes: ['n1', 'n2'] })
    faults.cutReplication('n3')
    await run('MoveReplica', { volume: 'v', fromNode: 'n2', toNode: 'n3', toPool: '' })
    await wait(10_000)

    expect((await attempt('AttachVolume', { ...ATTACH, node: 'n3' }))?.details).toEqual([
      'restore the replication link from n3 to n1 or n2, or use it on n1 or n2',
    ])
  }))

it('returns a waiting VM to the sole copy of DRBD 8.4, which has booted without its peer', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { createVm, faults, guestsOf, isWriting, run, state, until, wait } = scenario
    await postponeHealing(scenario)
    const first = await createVm('web', 2)
    const [peer = '', spare = ''] = nodesOf(scenario, 'web-root').filter((node) => node !== first)

    // The move lists the writer as the sole copy, but its disk never learns that.
    const boot = faults.powerOff(first)
    await run('MoveReplica', { volume: 'web-root', fromNode: peer, toNode: spare, toPool: '' })
    await wait(3_000)
    await run('CancelOperation', { name: state().runningOperations()[0]!.meta.name })
    await wait(20_000)
    faults.cutReplication(peer)
    await run('ConfirmNodeOff', { node: first, why: 'no light is on' })
    await until(() => state().virtualMachines.get('web')!.status.node === peer)

    boot()
    await until(() => isWriting('web'))
    expect(guestsOf('web')).toEqual([first])
  }))

it('keeps a diskless writer from a replica that caught up, and then missed its writes again', () =>
  runScenario({}, async (scenario) => {
    const { faults, run, wait } = scenario
    const [first = '', second = '', client = ''] = await createRemoteVolume(scenario, {
      replicas: 2,
    })

    await postponeHealing(scenario)
    await run('AttachVolume', { ...ATTACH, node: client })
    await untilWritten(scenario)
    const reachSecond = faults.cutLink(client, second)
    await untilWritten(scenario)

    // Without its writer, the first replica resyncs the second.
    const reachFirst = faults.cutLink(client, first)
    await wait(5_000)
    faults.cutLink(first, second)
    reachFirst()
    await untilWritten(scenario)

    faults.cutLink(client, first)
    reachSecond()
    await expectNoWrites(scenario, 10_000)
    await expectRepaired(scenario)
  }))
