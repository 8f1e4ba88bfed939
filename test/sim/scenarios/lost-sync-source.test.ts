/** A writer whose own disk is still syncing must not go on with the data of a stale replica. */
import { expect, it } from 'vitest'
import { GIB } from '../admin.ts'
import { runScenario, type Scenario } from '../scenario.ts'

const volumeOf = ({ state }: Scenario) => state().volumes.get('v')!.status
const deviceOn = ({ host }: Scenario, node: string) => host(node).replicated.list()[0]

async function untilWritten({ until, world }: Scenario): Promise<void> {
  const { count } = world.journal
  await until(() => world.journal.count > count + 1)
}

/** Attaches a volume with two replicas on its tiebreaker's node. A sync takes 16 s. */
async function startDisklessWriter(scenario: Scenario) {
  const { createVolume, run } = scenario
  await run('UpdateReplicationSettings', { settings: { healAfterMs: 3_600_000 } })
  await createVolume('v', { replicas: 2, sizeBytes: 16 * GIB })

  const [stale = '', source = '', writer = ''] = volumeOf(scenario).replicas.map(({ node }) => node)
  await run('AttachVolume', { volume: 'v', node: writer, sharedMs: 0, force: false })
  await untilWritten(scenario)
  return { stale, source, writer }
}

/** The writer gets a disk of its own. During its sync, one replica fails and misses writes. */
async function startSyncToWriter(scenario: Scenario) {
  const { faults, run, wait } = scenario
  const nodes = await startDisklessWriter(scenario)
  await run('AddReplica', { volume: 'v', node: nodes.writer, pool: '' })
  await wait(2_000)

  faults.powerOff(nodes.stale)
  await untilWritten(scenario)
  expect(deviceOn(scenario, nodes.writer)?.disk).toBe('Inconsistent')
  return nodes
}

async function expectRecovery(scenario: Scenario, writer: string): Promise<void> {
  scenario.faults.repair()
  await untilWritten(scenario)
  await scenario.until(() => volumeOf(scenario).phase === 'Ready')
  expect(deviceOn(scenario, writer)?.disk).toBe('UpToDate')
}

it('suspends the writes if the sync source fails and the stale replica returns', () =>
  runScenario({}, async (scenario) => {
    const { faults, wait, world } = scenario
    const { source, stale, writer } = await startSyncToWriter(scenario)

    faults.powerOff(source)
    await wait(2_000)

    const { count } = world.journal
    faults.repair((nodes) => nodes.includes(stale))
    await wait(30_000)

    expect(world.journal.count).toBe(count)
    expect(volumeOf(scenario).replicas.find(({ node }) => node === writer)).toMatchObject({
      phase: 'Pending',
      message: 'its resync waits for its peers to be UpToDate',
    })
    await expectRecovery(scenario, writer)
  }))

it('does not promote a writer that reboots without a coordinator and syncs from the stale replica', () =>
  runScenario({}, async (scenario) => {
    const { faults, until, wait } = scenario
    const { source, stale, writer } = await startSyncToWriter(scenario)

    const restartCoordinator = faults.stopCoordinator()
    faults.powerOff(source)
    faults.powerOff(writer)
    faults.repair((nodes) => nodes.includes(stale) || nodes.includes(writer))
    await until(() => deviceOn(scenario, writer)?.disk === 'UpToDate')
    await wait(10_000)

    restartCoordinator()
    await wait(30_000)

    expect(deviceOn(scenario, writer)?.role).toBe('Secondary')
    await expectRecovery(scenario, writer)
  }))

it("keeps a writer going while its peers' agents have not learned of its new disk", () =>
  runScenario({}, async (scenario) => {
    const { faults, run, wait } = scenario
    const { source, stale, writer } = await startDisklessWriter(scenario)

    faults.killAgent(stale)
    faults.killAgent(source)
    await run('AddReplica', { volume: 'v', node: writer, pool: '' })
    await wait(5_000)

    await untilWritten(scenario)
    await expectRecovery(scenario, writer)
  }))
