/** A coordinator whose state is older than its nodes waits for a decision, which loses no data. */
import { expect, it } from 'vitest'
import { volumesOn } from '../devices.ts'
import { accept, listDifferences } from '../differences.ts'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  ATTACH,
  completeDisks,
  expectNoWrites,
  expectRepaired,
  kernelOf,
  migrateVm,
  nodesOf,
  postponeHealing,
  statusOf,
  untilWritten,
} from './steps.ts'

async function acceptAll(scenario: Scenario): Promise<void> {
  await scenario.wait(15_000)
  expect(await scenario.complete(accept(scenario))).toBeUndefined()
  await scenario.wait(15_000)
}

const subjectsOf = (scenario: Scenario): readonly string[] =>
  listDifferences(scenario)!.differences.map(({ subject }) => subject)

const holdersOf = ({ world }: Scenario, uid: string): readonly string[] =>
  world.hosts
    .filter((host) => volumesOn(host).some((one) => one.uid === uid))
    .map(({ name }) => name)

it('continues by itself if no node is ahead of the backup', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, isWriting, wait, world } = scenario
    await createVm('web', 2)
    await wait(10_000)

    faults.restore(world.disk.clone())
    await wait(15_000)
    expect([listDifferences(scenario)?.onHold, isWriting('web')]).toEqual([false, true])
    await expectRepaired(scenario)
  }))

it.each([
  ['restored', false],
  ['rolled back', true],
])('keeps a VM running that has migrated since the state was %s', (_, isSilent) =>
  runScenario({}, async (scenario) => {
    const { attempt, createVm, faults, guestsOf, host, state, wait, world } = scenario
    const from = await createVm('web', 3)
    const to = nodesOf(scenario, 'web-root').find((node) => node !== from)!
    const backup = world.disk.clone()
    await migrateVm(scenario, to)
    const [guest] = host(to).vms.guests.values()

    faults.restore(backup, { isSilent })
    await wait(120_000)
    expect(subjectsOf(scenario)).toEqual(['vm/web', 'volume/web-root'])
    expect((await attempt('DeleteVirtualMachine', { name: 'web' } as never))?.reason).toBe(
      'on-hold',
    )

    await acceptAll(scenario)
    expect([guestsOf('web'), state().virtualMachines.get('web')!.status.node]).toEqual([[to], to])
    expect([...host(to).vms.guests.values()][0]).toBe(guest)
    await expectRepaired(scenario)
    await migrateVm(scenario, from)
  }),
)

it('neither fails over nor self-fences a guest without quorum while on hold', () =>
  runScenario({}, async (scenario) => {
    const { createVm, createVolume, faults, guestsOf, wait, world } = scenario
    const node = await createVm('web', 3)
    const backup = world.disk.clone()
    await createVolume('v', { replicas: 3 })

    faults.restore(backup)
    await wait(15_000)
    faults.cutReplication(node)
    await wait(180_000)
    expect(guestsOf('web')).toEqual([node])
  }))

it('shuts a newer VM down, keeps its disk, and creates other volumes beside it', () =>
  runScenario({}, async (scenario) => {
    const { createVm, createVolume, faults, guestsOf, isWriting, state, wait, world } = scenario
    const backup = world.disk.clone()
    await createVm('web', 3)
    const { uid } = state().volumes.get('web-root')!.meta

    faults.restore(backup)
    await wait(60_000)
    expect([isWriting('web'), new Set(subjectsOf(scenario))]).toEqual([
      true,
      new Set(['vm/web', 'volume/web-root']),
    ])

    await acceptAll(scenario)
    expect([guestsOf('web'), holdersOf(scenario, uid).length]).toEqual([[], 3])
    await createVolume('v', { replicas: 3 })
  }))

it('creates a VM under the name of foreign data at once after the acceptance, and again later', () =>
  runScenario({}, async (scenario) => {
    const { complete, createVm, faults, run, state, until, wait, world } = scenario
    const backup = world.disk.clone()
    await createVm('web', 3)
    const { uid } = state().volumes.get('web-root')!.meta

    faults.restore(backup)
    await wait(15_000)
    expect(await complete(accept(scenario))).toBeUndefined()
    await createVm('web', 3)

    await run('DeleteVirtualMachine', { name: 'web' } as never)
    await until(() => state().volumes.size === 0)
    await createVm('web', 2)
    expect(holdersOf(scenario, uid)).toHaveLength(3)
  }))

it.each([1, 2])('creates no empty replica for a restored move of %d replicas', (replicas) =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { createVolume, faults, run, state, until, wait, world } = scenario
    await createVolume('v', { replicas })
    const { uid } = state().volumes.get('v')!.meta
    const [a = '', b = '', c = ''] = [nodesOf(scenario)[0], ...nodesOf(scenario).slice(-2)]

    await run('MoveReplica', { volume: 'v', fromNode: a, toNode: b, toPool: '' })
    const backup = world.disk.clone()
    await until(() => !statusOf(scenario).move)
    await run('MoveReplica', { volume: 'v', fromNode: b, toNode: c, toPool: '' })
    await until(() => !statusOf(scenario).move)
    const holders = holdersOf(scenario, uid)

    faults.restore(backup)
    await acceptAll(scenario)
    await wait(120_000)
    expect([statusOf(scenario).phase, state().runningOperations()]).toEqual(['Failed', []])
    expect(holdersOf(scenario, uid)).toEqual(holders)

    // Its record no longer names the data.
    await run('DeleteVolume', { name: 'v' })
    await until(() => !state().volumes.has('v'))
    expect(holdersOf(scenario, uid)).toEqual(holders)
  }),
)

it.each([2, 3])('does not reconnect a replaced primary of %d replicas', (replicas) =>
  runScenario({ nodes: 5 }, async (scenario) => {
    const { createVolume, faults, run, until, wait, world } = scenario
    await createVolume('v', { replicas })
    const [replaced = '', survivor = ''] = nodesOf(scenario)
    await run('AttachVolume', { ...ATTACH, node: replaced })
    await untilWritten(scenario)
    const backup = world.disk.clone()

    faults.isolate(replaced)
    await until(() => statusOf(scenario).replicas[0]!.phase === 'Deleting')
    await run('AttachVolume', { ...ATTACH, node: survivor })
    await untilWritten(scenario)

    faults.restore(backup)
    faults.repair((nodes) => nodes.length > 0)
    await acceptAll(scenario)
    await wait(60_000)

    const connections = kernelOf(scenario, replaced)?.peers.map(({ connection }) => connection)
    expect(connections).not.toContain('Connected')
    expect(statusOf(scenario).conditions.map(({ type }) => type)).toContain('DataForeign')

    const refusal = await scenario.attempt('ResizeVolume', { name: 'v', sizeBytes: 2 ** 32 })
    expect(refusal?.message).toContain('foreign data')
  }),
)

it('waits for a sole copy that the backup lacks, and uses it when its node returns', () =>
  runScenario({}, async (scenario) => {
    const { attempt, createVolume, faults, run, wait, world } = scenario
    await postponeHealing(scenario)
    await createVolume('v', { replicas: 2 })
    const [writer = '', stale = ''] = nodesOf(scenario)
    const backup = world.disk.clone()

    const startStale = faults.powerOff(stale)
    await run('AttachVolume', { ...ATTACH, node: writer })
    await untilWritten(scenario)
    await run('DetachVolume', { volume: 'v', node: writer })
    await wait(3_000)

    // A node that is only unreachable cannot be left out.
    const reconnect = faults.isolate(writer)
    faults.restore(backup)
    startStale()
    await wait(15_000)
    expect((await scenario.complete(accept(scenario)))?.details.join()).toContain(`--off ${writer}`)

    const startWriter = faults.powerOff(writer)
    reconnect()
    expect(listDifferences(scenario)!.differences[0]?.outcome).toContain(`waits for ${writer}`)
    await acceptAll(scenario)
    await attempt('AttachVolume', { ...ATTACH, node: stale })
    await expectNoWrites(scenario, 90_000)
    expect(completeDisks(scenario)).toEqual([writer])

    startWriter()
    await wait(30_000)
    expect(listDifferences(scenario)).toMatchObject({ onHold: true, aheadNodes: [writer] })
    await acceptAll(scenario)
    await run('AttachVolume', { ...ATTACH, node: stale })
    await untilWritten(scenario)
    await expectRepaired(scenario)
  }))

it('keeps the data of a replica that was being deleted in the backup', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { createVolume, faults, state, until, wait, world } = scenario
    await createVolume('v', { replicas: 3 })
    const { uid } = state().volumes.get('v')!.meta
    const [lost = ''] = nodesOf(scenario)

    const powerOn = faults.powerOff(lost)
    await until(() => statusOf(scenario).replicas[0]!.phase === 'Deleting')
    await until(() => !statusOf(scenario).retiredNodes && state().runningOperations().length === 0)
    await wait(5_000)

    faults.restore(world.disk.clone())
    await acceptAll(scenario)
    powerOn()
    await wait(60_000)
    expect([statusOf(scenario).phase, holdersOf(scenario, uid).length]).toEqual(['Ready', 4])
  }))

it('parts two frozen primaries of DRBD 8.4 that a live migration has left', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { createVm, faults, guestsOf, run, until, wait, world } = scenario
    const from = await createVm('web', 2)
    const to = nodesOf(scenario, 'web-root').find((node) => node !== from)!
    const backup = world.disk.clone()
    await run('MoveVirtualMachine', { name: 'web', toNode: to })
    await until(() => world.history().at(-1)?.includes(`on ${from} is paused`), 1)

    faults.restore(backup)
    await until(() => guestsOf('web').includes(to))
    const reconnect = faults.cutLink(from, to)
    await wait(20_000)
    reconnect()
    await wait(10_000)
    expect([from, to].map((node) => kernelOf(scenario, node)?.role)).toEqual(['Primary', 'Primary'])

    await acceptAll(scenario)
    await untilWritten(scenario)

    // An agent keeps a guest that has just arrived for a while.
    await wait(600_000)
    await until(() => guestsOf('web').length === 0)
    await expectRepaired(scenario)
  }))
