/** DRBD 8.4 connects two nodes, so a move retires its source first. Undoing it takes that back. */

import { describe, expect, it } from 'vitest'
import { readMetadata } from '../../../agent/src/storage/drbd/fake/metadata.ts'
import { volumesOn } from '../devices.ts'
import { REMOTE_CLASS } from '../local-access.ts'
import { checkRepaired } from '../overlapping/liveness.ts'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  ATTACH,
  completeDisks,
  createRemoteClass,
  expectRepaired,
  nodesOf,
  postponeHealing,
  soleCopiesOf,
  statusOf,
  untilWritten,
} from './steps.ts'

/** Creates the volume with two replicas. Returns their nodes, followed by the other nodes. */
async function createOnTwoNodes(scenario: Scenario): Promise<string[]> {
  await scenario.createVolume('v', { replicas: 2 })
  return nodesOf(scenario)
}

/** Starts a move whose target cannot sync. Returns the nodes, and the repair of its links. */
async function stallMove(scenario: Scenario, { isWritten }: { readonly isWritten: boolean }) {
  const { faults, run, wait } = scenario
  await postponeHealing(scenario)

  const [source = '', peer = '', target = ''] = await createOnTwoNodes(scenario)
  await run('AttachVolume', { ...ATTACH, node: peer })
  await untilWritten(scenario)
  if (!isWritten) await run('DetachVolume', { volume: 'v', node: peer })

  await wait(3_000)
  faults.cutLink(peer, target)
  await run('MoveReplica', { volume: 'v', fromNode: source, toNode: target, toPool: '' })
  await wait(5_000)

  expect(statusOf(scenario).retiredNodes).toEqual([source])
  expect(soleCopiesOf(scenario)).toEqual(isWritten ? [peer] : [])
  expect(completeDisks(scenario).includes(source)).toBe(!isWritten)
  return { peer, source, target }
}

const cancelMove = (scenario: Scenario): Promise<void> =>
  scenario.run('CancelOperation', { name: statusOf(scenario).move!.operation })

describe.each([true, false])('a move that has yet to sync (written: %s)', (isWritten) => {
  it('keeps its source while the target is off, and resyncs it when it is cancelled', () =>
    runScenario({ drbd: 8 }, async (scenario) => {
      const { peer, source, target } = await stallMove(scenario, { isWritten })
      scenario.faults.powerOff(target)
      await scenario.wait(60_000)
      expect(volumesOn(scenario.host(source))).toHaveLength(1)

      await cancelMove(scenario)
      await scenario.until(() => statusOf(scenario).phase === 'Ready')
      await expectRepaired(scenario)
      expect(completeDisks(scenario).toSorted()).toEqual([peer, source].toSorted())
      expect(volumesOn(scenario.host(target))).toEqual([])
    }))

  it('takes its source back if the target is destroyed', () =>
    runScenario({ drbd: 8, nodes: 4 }, async (scenario) => {
      const { peer, source, target } = await stallMove(scenario, { isWritten })
      scenario.faults.destroy(target)
      await scenario.wait(15_000)
      await scenario.run('LoseNode', { node: target, acceptDataLoss: false })

      await expectRepaired(scenario)
      expect(completeDisks(scenario).toSorted()).toEqual([peer, source].toSorted())
    }))

  it('needs consent to lose its peer only if that has written', () =>
    runScenario({ drbd: 8 }, async (scenario) => {
      const { attempt, faults, run, wait } = scenario
      const { peer, source, target } = await stallMove(scenario, { isWritten })
      faults.destroy(peer)
      await wait(15_000)
      await run('ConfirmNodeOff', { node: peer, why: 'destroyed' })

      const refusal = await attempt('LoseNode', { node: peer, acceptDataLoss: false })
      expect(refusal?.reason).toBe(isWritten ? 'breaks-redundancy' : undefined)
      if (refusal) await run('LoseNode', { node: peer, acceptDataLoss: true })

      await expectRepaired(scenario)
      expect(completeDisks(scenario).toSorted()).toEqual([source, target].toSorted())
    }))
})

it('can use the source of an unwritten move, which is cancelled while its peer is off', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { attempt, faults, run, wait } = scenario
    const { peer, source } = await stallMove(scenario, { isWritten: false })
    faults.powerOff(peer)
    await wait(15_000)

    const refusal = await attempt('AttachVolume', { ...ATTACH, node: source })
    expect(refusal?.message).toMatch('another replica is taking its place')

    await cancelMove(scenario)
    await wait(5_000)
    await run('AttachVolume', { ...ATTACH, node: source })
    await untilWritten(scenario)
    await expectRepaired(scenario)
  }))

it('causes no split brain if the peer of an unwritten move fails just as the move is cancelled', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { attempt, faults, wait } = scenario
    const { peer, source } = await stallMove(scenario, { isWritten: false })
    faults.powerOff(peer)
    await cancelMove(scenario)
    await wait(15_000)

    const refusal = await attempt('AttachVolume', { ...ATTACH, node: source })
    expect(refusal?.details.join()).toMatch(`bring ${peer} back`)
    await expectRepaired(scenario)
  }))

/** Fails the writer's pool while its peer moves. Returns the nodes, and the pool's repair. */
async function failPoolDuringMove(scenario: Scenario) {
  const { createVolume, faults, host, run, until, wait } = scenario
  await createVolume('v', { replicas: 2 })

  const [source = '', writer = ''] = statusOf(scenario).replicas.map(({ node }) => node)
  await run('AttachVolume', { ...ATTACH, node: writer })
  await wait(3_000)

  await run('MoveReplica', { volume: 'v', fromNode: source, toNode: '', toPool: '' })

  const { toNode } = statusOf(scenario).move!
  const reconnect = faults.cutLink(writer, toNode)
  await wait(2_000)

  host(writer).diskFaults = 1
  await until(() => statusOf(scenario).replicas[1]!.phase === 'Failed')

  const repair = (): void => {
    host(writer).diskFaults = 0
    reconnect()
  }

  return { repair, source, writer }
}

it("ends a move with every write although the writer's pool fails and it is detached meanwhile", () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { run, wait } = scenario
    const { repair, writer } = await failPoolDuringMove(scenario)
    await wait(2_000)
    await run('DetachVolume', { volume: 'v', node: writer })
    await wait(2_000)

    repair()
    await expectRepaired(scenario)

    const peer = completeDisks(scenario).find((node) => node !== writer)!
    await run('AttachVolume', { ...ATTACH, node: peer })
    await untilWritten(scenario)
  }))

it("does not discard the source replica's data when a move is cancelled after a pool has failed", () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { attempt, host, wait } = scenario
    const { repair, source } = await failPoolDuringMove(scenario)
    const { content } = volumesOn(host(source))[0]!

    await attempt('CancelOperation', { name: statusOf(scenario).move!.operation })
    await wait(120_000)
    expect(readMetadata(volumesOn(host(source))[0]!)?.state).not.toBe('Inconsistent')

    expect([...volumesOn(host(source))[0]!.content]).toEqual(expect.arrayContaining([...content]))

    repair()
    await expectRepaired(scenario)
  }))

/** Starts a move beside a writer, and waits for some changes of its record. Returns the writer. */
async function advanceMove(scenario: Scenario, changes: number): Promise<string> {
  const { run, until, wait } = scenario
  const [source = '', writer = '', target = ''] = await createOnTwoNodes(scenario)
  await run('AttachVolume', { ...ATTACH, node: writer })
  await wait(2_000)
  await run('MoveReplica', { volume: 'v', fromNode: source, toNode: target, toPool: '' })

  for (let change = 0; change < changes && statusOf(scenario).move; change++) {
    const before = statusOf(scenario)
    await until(() => statusOf(scenario) !== before, 2)
  }

  return writer
}

it('causes no split brain if the writing node is destroyed at any step of a replica move', async () => {
  for (let step = 0, isMoving = true; isMoving; step++) {
    await runScenario({ drbd: 8, nodes: 4 }, async (scenario) => {
      const { faults, run, until, wait, world } = scenario
      const writer = await advanceMove(scenario, step)
      isMoving = statusOf(scenario).move !== undefined

      faults.destroy(writer)
      await wait(10_000)
      await run('ConfirmNodeOff', { node: writer, why: 'destroyed' })
      await run('LoseNode', { node: writer, acceptDataLoss: true })

      await until(() => checkRepaired(scenario).length === 0, 1_000)
      expect(statusOf(scenario).replicas).toHaveLength(2)
      expect(world.history().join('\n')).not.toMatch('SplitBrain')
    })
  }
})

it('ends the discard of a cancelled move only when the peer has applied the undo too', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { faults, run, wait } = scenario
    const [source = '', peer = '', target = ''] = await createOnTwoNodes(scenario)
    await run('AttachVolume', { ...ATTACH, node: peer })
    await untilWritten(scenario)

    // Neither node drops the old link, so the source's reports show it after the undo too.
    const restarts = [source, peer].map(faults.killAgent)
    await run('MoveReplica', { volume: 'v', fromNode: source, toNode: target, toPool: '' })
    await cancelMove(scenario)
    restarts[0]!()
    await wait(1_000)
    expect(statusOf(scenario).discardingNode).toBe(source)

    await expectRepaired(scenario)
  }))

it('resyncs the source of a cancelled move that still had its old link at the undo', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { faults, run, wait, world } = scenario
    const [source = '', peer = '', target = ''] = await createOnTwoNodes(scenario)
    await run('AttachVolume', { ...ATTACH, node: peer })
    await untilWritten(scenario)

    // The source skips the move. It has the undo before its peer even begins the move.
    const restart = faults.killAgent(source)
    world.network.orderDelays.set(peer, 2_000)
    await run('MoveReplica', { volume: 'v', fromNode: source, toNode: target, toPool: '' })
    await wait(500)
    await cancelMove(scenario)
    restart()
    await wait(4_000)

    world.network.orderDelays.clear()
    await expectRepaired(scenario)
  }))

it("takes along a VM's other disk, which DRBD 8.4 could not reach from the move's target", () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { createVm, run, state, until } = scenario
    await createRemoteClass(scenario)

    const home = await createVm('web', 2, [], { storageClass: REMOTE_CLASS, hasDataDisk: true })
    for (const volume of ['web-root', 'web-data']) {
      await until(() => statusOf(scenario, volume).phase === 'Ready')
      await run('RemoveReplica', {
        volume,
        node: nodesOf(scenario, volume).find((one) => one !== home)!,
      })
      await until(() => statusOf(scenario, volume).replicas.length === 1)
    }

    const remedy = () => state().runningOperations()[0]?.waiting?.remedy
    await run('MoveReplica', { volume: 'web-root', fromNode: home, toNode: '', toPool: '' })
    await until(() => remedy()?.includes('vm migrate'))
    expect(remedy()).toBe('keelson vm migrate web')

    await run('MoveVirtualMachine', { name: 'web', toNode: '' })
    await expectRepaired(scenario)
  }))

it("keeps a VM's disks together on DRBD 8.4, although their class allows remote access", () =>
  runScenario({ drbd: 8, nodes: 5 }, async (scenario) => {
    const { createVm, faults, guestsOf, isWriting, run, state, until } = scenario
    await createRemoteClass(scenario)

    const home = await createVm('web', 2, [], { storageClass: REMOTE_CLASS, hasDataDisk: true })
    const [fromNode = '', toNode = ''] = nodesOf(scenario, 'web-root').filter((one) => one !== home)
    await run('MoveReplica', { volume: 'web-root', fromNode, toNode, toPool: '' })
    await until(() => !statusOf(scenario, 'web-root').move)

    faults.powerOff(home)
    await until(() => state().nodes.get(home)?.status.phase === 'Offline')
    await run('ConfirmNodeOff', { node: home, why: 'test' })
    await until(() => isWriting('web'))
    expect(guestsOf('web')).not.toContain(home)
  }))

it('rebuilds the replica of a node that died before it was promoted, without a third peer', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { faults, run, until } = scenario
    const [peer = '', dead = '', spare = ''] = await createOnTwoNodes(scenario)
    await run('AttachVolume', { ...ATTACH, node: peer })
    await untilWritten(scenario)

    // The end of the writer begins an epoch that the dead node never reports in.
    faults.killAgent(dead)
    await run('DetachVolume', { volume: 'v', node: peer })
    await until(() => !statusOf(scenario).writers)
    faults.powerOff(dead)
    await run('AttachVolume', { ...ATTACH, node: dead })

    await until(() => completeDisks(scenario).includes(spare))
    expect(statusOf(scenario).attachments).toBeUndefined()
    await expectRepaired(scenario)
  }))

it('takes the source of a cancelled move back within minutes of the end of a long partition', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { peer, source } = await stallMove(scenario, { isWritten: true })
    const reconnect = scenario.faults.cutLink(peer, source)
    await cancelMove(scenario)
    await scenario.wait(900_000)

    reconnect()

    expect(await scenario.until(() => statusOf(scenario).phase === 'Ready')).toBeLessThan(240_000)
    await expectRepaired(scenario)
  }))

it('keeps the retired target of a cancelled move once the sole copy is lost', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { faults, run, until, wait } = scenario
    await postponeHealing(scenario)

    const [source = '', peer = '', target = ''] = await createOnTwoNodes(scenario)
    await run('AttachVolume', { ...ATTACH, node: peer })
    await untilWritten(scenario)
    await run('MoveReplica', { volume: 'v', fromNode: source, toNode: target, toPool: '' })

    // The target completes its sync without reporting that.
    const reported = () => statusOf(scenario).replicas.find(({ node }) => node === target)
    await until(() => reported()?.replication?.peers[0]?.connection === 'Connected', 1)

    const reconnectAgent = faults.cutControl(target)
    await until(() => completeDisks(scenario).includes(target))
    await untilWritten(scenario)

    faults.cutLink(source, peer)
    await cancelMove(scenario)
    await wait(5_000)
    faults.destroy(peer)
    reconnectAgent()
    await wait(15_000)
    await run('ConfirmNodeOff', { node: peer, why: 'destroyed' })
    await run('LoseNode', { node: peer, acceptDataLoss: true })

    await until(() => statusOf(scenario).phase === 'Ready')
    expect(completeDisks(scenario).toSorted()).toEqual([source, target].toSorted())
  }))
