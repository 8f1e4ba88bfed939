/** A writer whose own disk is still syncing depends on its peers' data. */
import { isLinked } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { GIB } from '../admin.ts'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  ATTACH,
  completeDisks,
  createRemoteVolume,
  expectNoWrites,
  kernelOf,
  postponeHealing,
  statusOf,
  untilWritten,
} from './steps.ts'

/** Attaches a volume with two replicas on the third node. A sync takes 16 s. */
async function startDisklessWriter(scenario: Scenario) {
  await postponeHealing(scenario)

  const layout = { replicas: 2, sizeBytes: 16 * GIB }
  const [absent = '', source = '', writer = ''] = await createRemoteVolume(scenario, layout)
  await scenario.run('AttachVolume', { ...ATTACH, node: writer })
  await untilWritten(scenario)
  return { absent, source, writer }
}

/** The writer gets a disk of its own. During its sync, one replica fails. */
async function startSyncToWriter(scenario: Scenario) {
  const { faults, run, wait } = scenario
  const nodes = await startDisklessWriter(scenario)
  await run('AddReplica', { volume: 'v', node: nodes.writer, pool: '' })
  await wait(2_000)

  faults.powerOff(nodes.absent)
  await untilWritten(scenario)
  expect(kernelOf(scenario, nodes.writer)?.disk).toBe('Inconsistent')
  expect(completeDisks(scenario)).toEqual([nodes.source])
  return nodes
}

async function expectRecovery(scenario: Scenario, writer: string): Promise<void> {
  scenario.faults.repair()
  await untilWritten(scenario)
  await scenario.until(() => statusOf(scenario).phase === 'Ready')
  expect(kernelOf(scenario, writer)?.disk).toBe('UpToDate')
}

it('writes with a grant until its own sync ends, although a replica stays away', () =>
  runScenario({}, async (scenario) => {
    const { source, writer } = await startSyncToWriter(scenario)
    expect(statusOf(scenario).soleCopies).toMatchObject([{ node: writer, stage: 'Alone' }])
    expect(statusOf(scenario).conditions.map(({ type }) => type)).not.toContain('Writable')

    await scenario.until(() => statusOf(scenario).soleCopies === undefined)
    expect(completeDisks(scenario)).toEqual([source, writer].sort())
    await expectRecovery(scenario, writer)
  }))

it('loses no write if the sync source fails too, and the other replica returns first', () =>
  runScenario({}, async (scenario) => {
    const { faults } = scenario
    const { absent, source, writer } = await startSyncToWriter(scenario)

    faults.powerOff(source)
    await expectNoWrites(scenario, 2_000)
    faults.repair((nodes) => nodes.includes(absent))
    await expectNoWrites(scenario, 30_000)

    await expectRecovery(scenario, writer)
  }))

it('does not promote a writer that reboots without a coordinator and syncs from the replica that was absent', () =>
  runScenario({}, async (scenario) => {
    const { faults, until, wait } = scenario
    const { source, absent, writer } = await startSyncToWriter(scenario)

    const restartCoordinator = faults.stopCoordinator()
    faults.powerOff(source)
    faults.powerOff(writer)
    faults.repair((nodes) => nodes.includes(absent) || nodes.includes(writer))
    await until(() => kernelOf(scenario, writer)?.disk === 'UpToDate')
    await wait(10_000)

    restartCoordinator()
    await wait(30_000)

    expect(kernelOf(scenario, writer)?.role).toBe('Secondary')
    await expectRecovery(scenario, writer)
  }))

it("keeps a writer going while its peers' agents have not learned of its new disk", () =>
  runScenario({}, async (scenario) => {
    const { faults, run, wait } = scenario
    const { source, absent, writer } = await startDisklessWriter(scenario)

    faults.killAgent(absent)
    faults.killAgent(source)
    await run('AddReplica', { volume: 'v', node: writer, pool: '' })
    await wait(5_000)

    await untilWritten(scenario)
    await expectRecovery(scenario, writer)
  }))

it.each(['runs', 'is down'])(
  'admits no stale replica beside the sync source while the agent of the writer %s',
  (agent) =>
    runScenario({}, async (scenario) => {
      const { faults, run, wait } = scenario
      const { absent, source, writer } = await startDisklessWriter(scenario)
      await run('AddReplica', { volume: 'v', node: writer, pool: '' })
      await wait(2_000)
      if (agent === 'is down') faults.killAgent(writer)

      faults.cutLink(source, absent)
      const reachWriter = faults.cutLink(writer, absent)
      await wait(5_000)
      reachWriter()
      await wait(3_000)

      expect(kernelOf(scenario, writer)?.disk).toBe('Inconsistent')
      expect(linkedPeersOf(scenario, writer)).toEqual([source])
      await expectRecovery(scenario, writer)
    }),
)

it('promotes a rebooted writer only after its sync, because a stale replica may be connected', () =>
  runScenario({}, async (scenario) => {
    const { faults, run, until, wait } = scenario
    const { absent, source, writer } = await startDisklessWriter(scenario)
    await run('AddReplica', { volume: 'v', node: writer, pool: '' })
    await wait(2_000)

    faults.cutLink(source, absent)
    const reachWriter = faults.cutLink(writer, absent)
    await untilWritten(scenario)
    const powerOn = faults.powerOff(writer)
    reachWriter()
    powerOn()

    await wait(5_000)
    expect(kernelOf(scenario, writer)).toMatchObject({ disk: 'Inconsistent', role: 'Secondary' })

    faults.repair()
    await until(() => kernelOf(scenario, writer)?.role === 'Primary')
    await expectRecovery(scenario, writer)
  }))

function linkedPeersOf(scenario: Scenario, node: string): string[] {
  const peers = kernelOf(scenario, node)?.peers ?? []
  return peers.filter(isLinked).map((peer) => peer.node)
}
