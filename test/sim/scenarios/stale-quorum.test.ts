/** DRBD counts the votes of replicas that miss writes, so two stale replicas can have quorum. */
import { expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'

const ATTACH = { volume: 'v', node: 'n4', sharedMs: 0, force: false }

async function untilWritten({ until, world }: Scenario): Promise<void> {
  const { count } = world.journal
  await until(() => world.journal.count > count + 1)
}

async function startDisklessWriter(scenario: Scenario): Promise<void> {
  await scenario.createVolume('v', { replicas: 3, nodes: ['n1', 'n2', 'n3'] })
  await scenario.run('AttachVolume', ATTACH)
  await untilWritten(scenario)
}

/** Only n3 gets the last writes, with the vote of the outdated n1. Then n1 and n2 meet alone. */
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

it.each(['with', 'without'])(
  'keeps the only up-to-date replica when stale replicas form a quorum, %s reports of the faults',
  (kind) =>
    runScenario({ nodes: 5 }, async (scenario) => {
      const { attempt, faults, run, wait } = scenario
      await startDisklessWriter(scenario)

      const restart = kind === 'without' ? faults.stopCoordinator() : undefined
      await formStaleQuorum(scenario)
      restart?.()
      await wait(5_000)
      await run('DetachVolume', { volume: 'v', node: 'n4' })
      await wait(60_000)

      const refusal = await attempt('AttachVolume', { ...ATTACH, node: 'n2' })
      expect(refusal?.details.join()).toContain('attach it on n3')

      faults.repair()
      await wait(20_000)
      await run('AttachVolume', { ...ATTACH, node: 'n2' })
      await untilWritten(scenario)
    }),
)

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
      expect((await attempt('AttachVolume', ATTACH))?.message).toContain('may be outdated')

      faults.repair()
      await untilWritten(scenario)
    }),
)

it.each(['a replica', 'the coordinator'])(
  'promotes a rebooted diskless writer again although %s is down',
  (lost) =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const { faults, host, run } = scenario
      await run('UpdateReplicationSettings', { settings: { healAfterMs: 3_600_000 } })
      await startDisklessWriter(scenario)
      if (lost === 'a replica') faults.powerOff('n1')
      else faults.stopCoordinator()

      await untilWritten(scenario)

      faults.powerOff('n4')()
      await scenario.wait(10_000)

      expect(host('n4').replicated.list()[0]?.role).toBe('Primary')
    }),
)

it.each(['reports once', 'is silent'])(
  "after a cluster restore, distrusts a stale replica's quorum if its peer has moved to a writer that %s",
  (kind) =>
    runScenario({}, async (scenario) => {
      const { attempt, createVolume, faults, host, run, state, until, wait, world } = scenario
      const replicas = () => state().volumes.get('v')!.status.replicas
      await createVolume('v', { replicas: 2 })

      const [stale = '', fromNode = '', toNode = ''] = replicas().map(({ node }) => node)
      const backup = world.disk.clone()

      await run('MoveReplica', { volume: 'v', fromNode, toNode, toPool: '' })
      await until(() => replicas().some((one) => one.node === fromNode && one.role !== 'Diskful'))
      await run('AttachVolume', { ...ATTACH, node: toNode })
      await untilWritten(scenario)

      if (kind === 'is silent') faults.cutControl(toNode)

      faults.cutControl(stale)
      faults.restore(backup)
      await wait(3_000)
      faults.cutReplication(stale)
      await untilWritten(scenario)
      faults.powerOff(toNode)
      faults.repair((nodes) => nodes.includes(stale))
      await wait(30_000)

      expect(host(stale).replicated.list()[0]?.quorum).toBe(true)
      expect((await attempt('AttachVolume', { ...ATTACH, node: stale }))?.reason).toBe('in-use')
    }),
)

it('resends a suspended write of a diskless writer to the replica that missed it', () =>
  runScenario({}, async (scenario) => {
    const { createVolume, faults, run, state, wait, world } = scenario
    await createVolume('v', { replicas: 2 })

    const { replicas } = state().volumes.get('v')!.status
    const [a = '', b = '', writer = ''] = replicas.map(({ node }) => node)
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
    const { createVm, faults, guestsOf, host, run, state, until, wait, world } = scenario
    const target = await createVm('web', 2)
    const volume = () => state().volumes.get('web-root')!.status
    const [other = '', source = ''] = volume().replicas.flatMap(({ node }) =>
      node === target ? [] : node,
    )

    await run('MoveVirtualMachine', { name: 'web', toNode: source })
    await until(() => guestsOf('web').includes(source) && volume().attachments?.length === 1)
    await wait(2_000)

    for (const guest of host(source).vms.guests.values()) guest.isBusy = true
    await run('MoveVirtualMachine', { name: 'web', toNode: target })
    await until(() => host(target).vms.guests.size > 0)
    world.replication.dropPackets(source, target)
    await wait(2_000)

    const reconnect = faults.cutLink(source, target)
    await wait(3_000)
    reconnect()
    await wait(10_000)

    faults.isolate(other)
    await untilWritten(scenario)
  }))

it.each(['still writes', 'has detached', 'is off'])(
  'after a cluster restore, distrusts the quorum of a restored tiebreaker if a node that wrote alone %s',
  (kind) =>
    runScenario({}, async (scenario) => {
      const { attempt, createVolume, faults, host, run, state, until, wait, world } = scenario
      await createVolume('v', { replicas: 2 })

      const { replicas } = state().volumes.get('v')!.status
      const [stale = '', writer = '', tiebreaker = ''] = replicas.map(({ node }) => node)
      const backup = world.disk.clone()

      await run('RemoveReplica', { volume: 'v', node: tiebreaker })
      await until(() => host(tiebreaker).replicated.list().length === 0)
      await run('AttachVolume', { ...ATTACH, node: writer })
      await untilWritten(scenario)

      faults.cutLink(stale, writer)
      await untilWritten(scenario)
      if (kind === 'has detached') await run('DetachVolume', { volume: 'v', node: writer })
      if (kind === 'is off') faults.powerOff(writer)

      await wait(5_000)
      faults.cutLink(writer, tiebreaker)
      faults.restore(backup)
      await wait(60_000)

      expect(host(stale).replicated.list()[0]?.quorum).toBe(true)

      const refusal = await attempt('AttachVolume', { ...ATTACH, node: stale })
      const reason = kind === 'is off' ? 'has not reported since the restore' : 'may be outdated'
      expect(refusal?.message).toContain(reason)

      faults.repair()
      await wait(30_000)
      await run('AttachVolume', { ...ATTACH, node: stale })
      await untilWritten(scenario)
    }),
)
