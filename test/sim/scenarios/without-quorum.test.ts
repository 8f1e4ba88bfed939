/** Without quorum, only the coordinator keeps a writer away from stale data. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'

const ATTACH = { volume: 'v', sharedMs: 0, force: false }

it('asks for consent to data loss before it deletes a lost node that may have unreplicated writes', () =>
  runScenario({ drbd: 8 }, async ({ attempt, createVolume, faults, run, wait }) => {
    await createVolume('v', { replicas: 2, nodes: ['n1', 'n2'] })
    await run('AttachVolume', { ...ATTACH, node: 'n1' })
    await wait(3_000)
    faults.isolate('n1')
    await wait(10_000)
    faults.destroy('n1')

    const refusal = await attempt('LoseNode', { node: 'n1', acceptDataLoss: false })

    expect(refusal?.details.join()).toContain('--accept-data-loss')
  }))

it('refuses to attach a rebooted diskless writer while it can reach only a stale replica', () =>
  runScenario({}, async ({ attempt, createVolume, faults, run, wait }) => {
    await createVolume('v', { replicas: 2, nodes: ['n1', 'n2'] })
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

it("records that rebuilding a fenced node's replica discards the node's unreplicated writes", () =>
  runScenario({ drbd: 8 }, async ({ createVolume, faults, run, state, until, wait }) => {
    const status = () => state().volumes.get('v')!.status
    await createVolume('v', { replicas: 2, nodes: ['n1', 'n2', 'n3'] })

    const { node } = status().replicas[0]!
    await run('AttachVolume', { ...ATTACH, node })
    await wait(3_000)
    faults.isolate(node)
    await wait(10_000)

    faults.powerOff(node)
    await run('ConfirmNodeOff', { node, why: '' })
    await until(() => status().move)
    expect(status().discardingNode).toBe(node)

    await until(() => !status().move)
    faults.repair()
    await until(() => status().replicas.length === 2)
  }))

it('refuses to attach on the majority side if the last writer was already partitioned when quorum was turned on', () =>
  runScenario({}, async ({ attempt, createVolume, faults, run, state, until, wait }) => {
    const attach = { volume: 'data', sharedMs: 0, force: false }
    const powerOn = faults.powerOff('n3')
    await wait(10_000)
    await createVolume('data', { replicas: 2 })
    await wait(2_000)

    faults.cutReplication('n1')
    await wait(2_000)
    powerOn()
    await until(() => state().volumes.get('data')!.status.replicas.length === 3)
    await wait(2_000)

    await run('AttachVolume', { ...attach, node: 'n1' })
    await wait(5_000)
    await run('DetachVolume', { volume: 'data', node: 'n1' })
    await wait(2_000)
    expect((await attempt('AttachVolume', { ...attach, node: 'n2' }))?.message).toMatch('outdated')
  }))

it('warns of discarded writes if a move gives up the replica of a fenced writer', () =>
  runScenario({}, async ({ createVolume, faults, run, state, until, wait, world }) => {
    const status = () => state().volumes.get('v')!.status
    await run('UpdateNode', { node: 'n3', setLabels: {}, removeLabels: [], schedulable: false })
    await createVolume('v', { replicas: 2 })
    await run('AttachVolume', { ...ATTACH, node: 'n1' })
    await wait(3_000)

    // The writer never learns that the move's target turns quorum on.
    faults.cutControl('n1')
    await run('UpdateNode', { node: 'n3', setLabels: {}, removeLabels: [], schedulable: true })
    await run('MoveReplica', { volume: 'v', fromNode: 'n2', toNode: 'n3', toPool: '' })
    await wait(20_000)
    faults.cutReplication('n1')
    await wait(5_000)

    faults.powerOff('n1')
    await run('ConfirmNodeOff', { node: 'n1', why: '' })
    await until(() => !status().move)
    faults.repair()
    await wait(10_000)

    expect(world.history().join('\n')).toContain('WritesDiscarded volume/v: n1 is confirmed off')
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
  runScenario({}, async ({ attempt, createVolume, faults, run, state, until, wait }) => {
    const status = () => state().volumes.get('v')!.status
    const attachDiskless = () => attempt('AttachVolume', { ...ATTACH, node: 'n3' })
    await createVolume('v', { replicas: 2, nodes: ['n1', 'n2'] })
    await run('AttachVolume', { ...ATTACH, node: 'n1' })
    await wait(3_000)

    faults.isolate('n1')
    await wait(10_000)
    faults.powerOff('n1')
    await run('ConfirmNodeOff', { node: 'n1', why: 'powered off' })
    expect((await attachDiskless())?.message).toContain('the replica on n1 may have diverged')

    // The attach on n2 gives up the writes of n1, but n1 still has them.
    await run('AttachVolume', { ...ATTACH, node: 'n2' })
    await wait(3_000)
    await run('DetachVolume', { volume: 'v', node: 'n2' })
    await wait(3_000)
    expect((await attachDiskless())?.reason).toBe('breaks-redundancy')

    faults.repair()
    await until(() => status().phase === 'Ready' && status().discardingNode === undefined)
    await wait(3_000)
    expect(await attachDiskless()).toBeUndefined()
  }))

it('restarts a VM beside its surviving replica if its failover node has none and may not attach', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, guestsOf, isWriting, run, state, until, wait } = scenario
    const failed = await createVm('web', 2, ['n1', 'n2'])
    const survivor = failed === 'n1' ? 'n2' : 'n1'
    const status = () => state().virtualMachines.get('web')!.status
    const setSchedulable = (schedulable: boolean) =>
      run('UpdateNode', { node: survivor, setLabels: {}, removeLabels: [], schedulable })

    // The cordon leaves n3, which has no replica, as the only node for the failover.
    await setSchedulable(false)
    faults.isolate(failed)
    await wait(10_000)
    faults.powerOff(failed)
    await run('ConfirmNodeOff', { node: failed, why: 'powered off' })
    await wait(30_000)

    expect(status().node).toBe('n3')
    expect(JSON.stringify(status().conditions)).toContain(`${failed} may have diverged`)

    await setSchedulable(true)
    await until(() => isWriting('web'))
    expect(guestsOf('web')).toEqual([survivor])
  }))
