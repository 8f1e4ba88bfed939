/** Fencing proves that a writer has stopped. It gives up none of the writes that it made alone. */
import { expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  ATTACH,
  completeDisks,
  createRemoteVm,
  createRemoteVolume,
  expectRepaired,
  isolateWithGrant,
  kernelOf,
  postponeHealing,
  statusOf,
  untilWritten,
} from './steps.ts'

/** Starts a writer on a pair, and returns its node, its peer's and the others. */
async function startWriter(scenario: Scenario): Promise<string[]> {
  const nodes = await createRemoteVolume(scenario, { replicas: 2 })
  await scenario.run('AttachVolume', { ...ATTACH, node: nodes[0]! })
  await untilWritten(scenario)
  return nodes
}

async function fence({ faults, run, wait }: Scenario, node: string): Promise<void> {
  await wait(10_000)
  faults.powerOff(node)
  await run('ConfirmNodeOff', { node, why: 'powered off' })
}

it.each([true, false])(
  'asks for consent to data loss before it deletes a lost writer only if that had a grant: %s',
  (hasGrant) =>
    runScenario({ drbd: 8 }, async (scenario) => {
      const [node = '', peer = ''] = await startWriter(scenario)
      if (hasGrant) await isolateWithGrant(scenario, node)
      else scenario.faults.isolate(node)

      await fence(scenario, node)
      expect(completeDisks(scenario).includes(peer)).toBe(!hasGrant)

      const refusal = await scenario.attempt('LoseNode', { node, acceptDataLoss: false })
      if (hasGrant) expect(refusal?.details.join()).toContain('--accept-data-loss')
      else expect(refusal).toBeUndefined()
    }),
)

it('refuses to attach a rebooted diskless writer while it can reach only a stale replica', () =>
  runScenario({}, async (scenario) => {
    const { attempt, faults, run, wait } = scenario
    await createRemoteVolume(scenario, { replicas: 2, nodes: ['n1', 'n2'] })
    await run('AttachVolume', { ...ATTACH, node: 'n3' })
    await wait(3_000)
    faults.powerOff('n2')
    await wait(5_000)

    faults.powerOff('n3')
    faults.powerOff('n1')
    faults.repair((nodes) => !nodes.includes('n1'))
    await wait(10_000)
    expect((await attempt('AttachVolume', { ...ATTACH, node: 'n3' }))?.reason).toBe(
      'breaks-redundancy',
    )

    faults.repair()
    await wait(10_000)
    await run('AttachVolume', { ...ATTACH, node: 'n3' })
    await wait(5_000)
  }))

it.each([8, 9] as const)(
  'rebuilds a fenced sole copy only after a forced attach, on DRBD %i',
  (drbd) =>
    runScenario({ drbd }, async (scenario) => {
      const { run, until, wait } = scenario
      const [node = '', peer = '', spare = ''] = await startWriter(scenario)
      await isolateWithGrant(scenario, node)
      await fence(scenario, node)
      await wait(60_000)
      expect([statusOf(scenario).move, completeDisks(scenario)]).toEqual([undefined, [node]])

      await run('AttachVolume', { ...ATTACH, node: peer, force: true })
      await until(() => completeDisks(scenario).includes(spare))
      await expectRepaired(scenario)
    }),
)

it('refuses to attach on the majority side if a partitioned writer wrote alone as a third replica was added', () =>
  runScenario({}, async (scenario) => {
    const { attempt, faults, run, until, wait } = scenario
    const [writer = '', peer = '', third = ''] = await startWriter(scenario)
    faults.cutReplication(writer)
    await untilWritten(scenario)
    await run('AddReplica', { volume: 'v', node: third, pool: '' })
    await until(() => kernelOf(scenario, third)?.disk === 'UpToDate')

    await run('DetachVolume', { volume: 'v', node: writer })
    await wait(2_000)
    expect((await attempt('AttachVolume', { ...ATTACH, node: peer }))?.message).toMatch('outdated')
    await expectRepaired(scenario)
  }))

it('loses no write if a writer that never learned of a move is partitioned and fenced', () =>
  runScenario({}, async (scenario) => {
    const { faults, run, until, wait } = scenario
    const [writer = '', fromNode = '', toNode = ''] = await startWriter(scenario)

    faults.cutControl(writer)
    await run('MoveReplica', { volume: 'v', fromNode, toNode, toPool: '' })
    await wait(20_000)
    faults.cutReplication(writer)
    await fence(scenario, writer)
    await until(() => !statusOf(scenario).move)

    await run('AttachVolume', { ...ATTACH, node: toNode })
    await untilWritten(scenario)
    await expectRepaired(scenario)
  }))

it('needs a new confirmation for a fenced node that has reconnected to its DRBD peer, but not to the coordinator', () =>
  runScenario({ drbd: 8, nodes: 2 }, async (scenario) => {
    const { attempt, createVolume, faults, host, run, state, until, wait } = scenario
    await createVolume('v', { replicas: 2 })
    await run('AttachVolume', { ...ATTACH, node: 'n1' })
    await wait(3_000)

    const powerOn = faults.powerOff('n1')
    await wait(20_000)
    await run('ConfirmNodeOff', { node: 'n1', why: 'powered off' })

    faults.cutControl('n1')
    powerOn()
    await until(() => host('n1').replicated.list()[0]?.role === 'Primary')
    await wait(3_000)
    faults.cutLink('n1', 'n2')
    await wait(3_000)

    expect(state().nodes.get('n1')!.status.confirmedOff).toBeUndefined()

    const refusal = await attempt('AttachVolume', { ...ATTACH, node: 'n2' })
    expect(refusal?.details.join()).toContain('keelson node confirm-off n1')
  }))

it("refuses to attach a diskless node until a fenced writer's replica has discarded its writes", () =>
  runScenario({}, async (scenario) => {
    const { attempt, run, wait } = scenario
    await postponeHealing(scenario)

    const [writer = '', peer = '', client = ''] = await startWriter(scenario)
    const attachDiskless = () => attempt('AttachVolume', { ...ATTACH, node: client })
    await isolateWithGrant(scenario, writer)
    await fence(scenario, writer)
    expect((await attachDiskless())?.message).toContain(`${writer} may have writes`)

    // The forced attach gives up the old writer's writes, but its disk still has them.
    await run('AttachVolume', { ...ATTACH, node: peer, force: true })
    await untilWritten(scenario)
    await run('DetachVolume', { volume: 'v', node: peer })
    await wait(3_000)
    expect((await attachDiskless())?.message).toContain(`${writer} has diverged`)

    await expectRepaired(scenario)
    expect(await attachDiskless()).toBeUndefined()
    await untilWritten(scenario)
  }))

it("restarts a fenced node's VM on a diskless node if the surviving replica's node is cordoned", () =>
  runScenario({}, async (scenario) => {
    const { faults, guestsOf, isWriting, run, until } = scenario
    const [failed = '', survivor = '', free] = await createRemoteVm(scenario, ['n1', 'n2'])
    await run('UpdateNode', { node: survivor, setLabels: {}, removeLabels: [], schedulable: false })

    faults.isolate(failed)
    await fence(scenario, failed)
    await until(() => isWriting('web'))
    expect(guestsOf('web')).toEqual([free])
    await expectRepaired(scenario)
  }))
