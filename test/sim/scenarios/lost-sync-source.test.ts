/** A writer whose own disk is still syncing needs two other disks, because it gets no grant. */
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
  await expectNoWrites(scenario, 4_000)
  expect(kernelOf(scenario, nodes.writer)?.disk).toBe('Inconsistent')
  return nodes
}

async function expectRecovery(scenario: Scenario, writer: string): Promise<void> {
  scenario.faults.repair()
  await untilWritten(scenario)
  await scenario.until(() => statusOf(scenario).phase === 'Ready')
  expect(kernelOf(scenario, writer)?.disk).toBe('UpToDate')
}

it('resumes the writes when its own sync ends, although a replica stays away', () =>
  runScenario({}, async (scenario) => {
    const { source, writer } = await startSyncToWriter(scenario)
    await untilWritten(scenario)
    expect(completeDisks(scenario)).toEqual([source, writer].sort())
    await expectRecovery(scenario, writer)
  }))

it('loses no write if the sync source fails too, and the other replica returns first', () =>
  runScenario({}, async (scenario) => {
    const { faults, wait } = scenario
    const { absent, source, writer } = await startSyncToWriter(scenario)

    faults.powerOff(source)
    await expectNoWrites(scenario, 2_000)
    faults.repair((nodes) => nodes.includes(absent))
    await wait(30_000)

    expect(completeDisks(scenario)).toContain(absent)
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
