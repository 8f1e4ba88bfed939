/** A replica that leaves keeps its data, and rejoins if no other can be proven current. */
import { describe, expect, it } from 'vitest'
import { volumesOn } from '../devices.ts'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  ATTACH,
  completeDisks,
  expectNoWrites,
  expectRepaired,
  kernelOf,
  nodesOf,
  postponeHealing,
  statusOf,
  untilWritten,
} from './steps.ts'

/** Starts a writer on the first replica, and returns the nodes as `nodesOf` does. */
async function startWriter(scenario: Scenario, replicas: number): Promise<string[]> {
  await postponeHealing(scenario)
  await scenario.createVolume('v', { replicas })

  const nodes = nodesOf(scenario)
  await scenario.run('AttachVolume', { ...ATTACH, node: nodes[0]! })
  await untilWritten(scenario)
  return nodes
}

describe.each([8, 9] as const)('DRBD %i', (drbd) => {
  it('takes back a replica that was removed just after its only peer was destroyed', () =>
    runScenario({ drbd }, async (scenario) => {
      const { faults, run, until, wait } = scenario
      const [dead = '', leaving = ''] = await startWriter(scenario, 2)
      await run('DetachVolume', { volume: 'v', node: dead })
      await wait(3_000)

      faults.destroy(dead)
      await run('RemoveReplica', { volume: 'v', node: leaving })
      await until(() => kernelOf(scenario, leaving)?.disk === 'Unconfigured')
      await wait(20_000)

      await run('AttachVolume', { ...ATTACH, node: leaving })
      await untilWritten(scenario)
      expect(completeDisks(scenario)).toEqual([leaving])
    }))

  it('keeps the volume on a replica that was removed while it booted, when the other is lost', () =>
    runScenario({ drbd }, async (scenario) => {
      const { faults, run, until, wait } = scenario
      const [writer = '', leaving = ''] = await startWriter(scenario, 2)
      const boot = faults.powerOff(leaving)
      await wait(3_000)
      faults.destroy(writer)
      boot()

      const reportedDisk = () =>
        statusOf(scenario).replicas.find(({ node }) => node === leaving)?.replication?.disk

      await until(() => reportedDisk() !== 'UpToDate', 1)
      await run('RemoveReplica', { volume: 'v', node: leaving })
      await wait(60_000)
      await run('ConfirmNodeOff', { node: writer, why: '' })
      await run('LoseNode', { node: writer, acceptDataLoss: true })
      await wait(10_000)

      await run('AttachVolume', { ...ATTACH, node: leaving })
      await untilWritten(scenario)
      expect(completeDisks(scenario)).toEqual([leaving])
    }))

  it('keeps a retired replica while the writer that remains is dead, and deletes it on its return', () =>
    runScenario({ drbd }, async (scenario) => {
      const { faults, host, run, wait } = scenario
      const [writer = '', leaving = ''] = await startWriter(scenario, 2)

      faults.powerOff(writer)
      await run('RemoveReplica', { volume: 'v', node: leaving })
      await wait(60_000)
      expect(completeDisks(scenario)).toContain(leaving)

      await expectRepaired(scenario)
      expect(volumesOn(host(leaving))).toEqual([])
    }))
})

it('makes the survivor of DRBD 8.4 Ready if it has booted without a peer that is then deleted', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { faults, run, until, wait } = scenario
    const [survivor = '', dead = ''] = await startWriter(scenario, 2)
    await run('DetachVolume', { volume: 'v', node: survivor })
    await wait(3_000)

    faults.powerOff(survivor)
    faults.destroy(dead)
    await wait(15_000)
    faults.repair((nodes) => nodes.includes(survivor))
    await until(() => kernelOf(scenario, survivor)?.disk === 'Consistent')

    await run('LoseNode', { node: dead, acceptDataLoss: false })
    await expectRepaired(scenario)
    expect(completeDisks(scenario)).toHaveLength(2)
  }))

it('keeps a detaching writer of DRBD 8.4 frozen if its only peer is deleted before its grant', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { faults, mounts, run, until, wait } = scenario
    const [writer = '', dead = ''] = await startWriter(scenario, 2)

    // Beside a second primary, the writer gets no grant, and freezes with a write in flight.
    await run('AttachVolume', { ...ATTACH, node: dead, sharedMs: 60_000 })
    mounts.remove('v')
    mounts.add(writer, 'v')
    await until(() => kernelOf(scenario, dead)?.role === 'Primary')
    faults.destroy(dead)
    await wait(5_000)
    await run('DetachVolume', { volume: 'v', node: writer })
    await run('DetachVolume', { volume: 'v', node: '' })
    await expectNoWrites(scenario, 15_000)

    // The grant needs a report. The simulation fails if that write is acknowledged before it.
    faults.delayReports(writer, 3_000)
    await run('ConfirmNodeOff', { node: dead, why: 'destroyed' })
    await run('LoseNode', { node: dead, acceptDataLoss: true })
    await until(() => !statusOf(scenario).writers)
    await expectRepaired(scenario)
  }))

it('resyncs the writes that a retired replica has missed when it rejoins', () =>
  runScenario({}, async (scenario) => {
    const { faults, run, until, wait } = scenario
    const [writer = '', peer = '', leaving = ''] = await startWriter(scenario, 3)

    // Without a report from its peer, the writer cannot prove that two disks remain.
    faults.delayReports(peer, 5_000)
    await run('RemoveReplica', { volume: 'v', node: leaving })
    await until(() => !completeDisks(scenario).includes(leaving), 10)
    await run('DetachVolume', { volume: 'v', node: writer })
    faults.powerOff(writer)

    faults.repair((nodes) => nodes.includes(peer))
    await until(() => completeDisks(scenario).includes(leaving))
    await wait(10_000)
    await run('AttachVolume', { ...ATTACH, node: leaving })
    await untilWritten(scenario)
    await expectRepaired(scenario)
  }))

it("takes back a move's retired source if the target is destroyed and its peer is off", () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { faults, run, until, wait } = scenario
    const [fromNode = '', peer = '', toNode = ''] = await startWriter(scenario, 2)
    await run('DetachVolume', { volume: 'v', node: fromNode })
    await wait(3_000)

    await run('MoveReplica', { volume: 'v', fromNode, toNode, toPool: '' })
    await until(() => statusOf(scenario).retiredNodes, 1)
    faults.destroy(toNode)
    faults.powerOff(peer)
    await wait(30_000)
    expect(kernelOf(scenario, fromNode)?.disk).toBe('UpToDate')

    await run('LoseNode', { node: toNode, acceptDataLoss: false })
    await expectRepaired(scenario)
    expect(completeDisks(scenario)).toEqual([fromNode, peer].sort())
  }))

it('says what a retired replica waits for, if the volume is to be attached on its node', () =>
  runScenario({}, async (scenario) => {
    const { attempt, faults, run, until, wait } = scenario
    const [writer = '', behind = '', leaving = ''] = await startWriter(scenario, 3)
    faults.cutReplication(behind)
    await run('RemoveReplica', { volume: 'v', node: leaving })
    await until(() => kernelOf(scenario, leaving)?.disk === 'Unconfigured')
    await untilWritten(scenario)
    await run('DetachVolume', { volume: 'v', node: writer })
    await wait(3_000)

    expect((await attempt('AttachVolume', { ...ATTACH, node: leaving }))?.details).toEqual([
      `it keeps its data until the replica on ${behind} is in sync`,
      `restore the replication link from ${behind} to ${writer}, or use it on ${writer}`,
    ])
  }))

it('does not take a node for off while only a retired replica is connected to it', () =>
  runScenario({}, async (scenario) => {
    const { attempt, faults, run, wait } = scenario
    const [writer = '', peer = ''] = await startWriter(scenario, 2)
    const confirmOff = () => attempt('ConfirmNodeOff', { node: writer, why: '' })

    // The writer never hears that it may write alone, so DRBD does not let its peer go.
    faults.killAgent(writer)
    await run('RemoveReplica', { volume: 'v', node: peer })
    await wait(20_000)
    expect((await confirmOff())?.message).toContain(`${peer} still replicates`)

    faults.powerOff(writer)
    await wait(20_000)
    expect(await confirmOff()).toBeUndefined()
  }))

it('keeps a retired replica if its peer goes offline after the last report of a dead sole copy', () =>
  runScenario({}, async (scenario) => {
    const { faults, run, state, until, wait } = scenario
    const [writer = '', peer = '', leaving = ''] = await startWriter(scenario, 3)

    // The writer's report proves one disk, which is too few while the peer counts as online.
    faults.powerOff(peer)
    await wait(2_000)
    await run('RemoveReplica', { volume: 'v', node: leaving })
    await until(() => statusOf(scenario).soleCopies)
    await wait(1_500)
    expect(state().nodes.get(peer)?.status.phase).toBe('Online')

    faults.destroy(writer)
    await wait(60_000)
    expect(volumesOn(scenario.host(leaving))).toHaveLength(1)
  }))
