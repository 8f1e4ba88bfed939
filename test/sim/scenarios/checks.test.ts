/** Shows that the simulated world works, and that each safety check can fail. */
import { writeFakeVolume } from '@keelson/agent/storage/pools'
import { contentUidOf } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { localDevice, volumesOn } from '../devices.ts'
import { checkFailover, checkRepaired } from '../overlapping/liveness.ts'
import { runScenario, type Scenario } from '../scenario.ts'

const ATTACH = { volume: 'v', sharedMs: 0, force: false }

async function startWriter({ createVolume, run, wait }: Scenario): Promise<void> {
  await createVolume('v', { replicas: 2, nodes: ['n1', 'n2'] })
  await run('AttachVolume', { ...ATTACH, node: 'n1' })
  await wait(5_000)
}

/** Leaves n1 writing alone, under a grant that it got before it lost the coordinator too. */
async function isolateWriter(scenario: Scenario): Promise<void> {
  await startWriter(scenario)
  scenario.faults.cutReplication('n1')
  await scenario.wait(5_000)
  scenario.faults.cutControl('n1')
  await scenario.wait(12_000)
}

it('the simulation migrates a writing guest and restarts it after a power cut, identically in every run', async () => {
  const histories: string[][] = []

  async function script({
    createVm,
    faults,
    guestsOf,
    isWriting,
    run,
    until,
    wait,
    world,
  }: Scenario) {
    const toNode = (await createVm('web', 3)) === 'n1' ? 'n2' : 'n1'
    await run('MoveVirtualMachine', { name: 'web', toNode })
    await until(() => guestsOf('web').includes(toNode) && isWriting('web'))
    await wait(5_000)

    faults.powerOff(toNode)
    await until(() => isWriting('web'))
    histories.push(world.history())
  }

  await runScenario({}, script)
  await runScenario({}, script)

  expect(histories[0]!.filter((line) => line.includes('guest web starts'))).toHaveLength(2)
  expect(histories[1]).toEqual(histories[0])
})

it('the safety checks detect a VM that runs twice after a node was falsely confirmed off', async () => {
  const outcome = runScenario({ drbd: 8 }, async ({ createVm, faults, run, wait }) => {
    const node = await createVm('web', 2)
    faults.isolate(node)
    await wait(12_000)
    await run('ConfirmNodeOff', { node, why: '' })
    await wait(30_000)
  })

  await expect(outcome).rejects.toThrow(/^two guests: web/)
})

it('the safety checks report two writers and stale data after a forced attach while the isolated primary still writes', async () => {
  const outcome = runScenario({ drbd: 8 }, async (scenario) => {
    await isolateWriter(scenario)
    await scenario.run('AttachVolume', { ...ATTACH, node: 'n2', force: true })
    await scenario.wait(10_000)
  })

  await expect(outcome).rejects.toThrow(/^two writers/m)
  await expect(outcome).rejects.toThrow(/^stale data: n2/m)
})

it('the safety checks accept the loss of writes that an administrator agreed to discard', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { faults, run, wait, world } = scenario
    await isolateWriter(scenario)
    faults.powerOff('n1')
    await run('AttachVolume', { ...ATTACH, node: 'n2', force: true })
    await wait(5_000)

    const [history] = world.journal.histories
    expect(history!.acknowledged.size).toBeGreaterThan(0)
    expect(history!.acknowledged.size).toBeLessThan(world.journal.count)
  }))

it('the safety checks detect the loss of a write from the only disk that had it', async () => {
  const outcome = runScenario({ drbd: 8 }, async (scenario) => {
    await isolateWriter(scenario)
    scenario.faults.powerOff('n1')
    for (const volume of volumesOn(scenario.host('n1'))) volume.content = new Map()
    await scenario.wait(1_000)
  })

  await expect(outcome).rejects.toThrow(/^lost writes/)
})

it('the safety checks take no fencing for consent', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { faults, run, wait, world } = scenario
    await isolateWriter(scenario)
    faults.powerOff('n1')
    await run('ConfirmNodeOff', { node: 'n1', why: '' })
    await scenario.attempt('AttachVolume', { ...ATTACH, node: 'n2' })
    await wait(5_000)

    const [history] = world.journal.histories
    expect(history!.acknowledged.size).toBe(world.journal.count)
  }))

it('the safety checks detect a write to one disk without a grant', async () => {
  const outcome = runScenario({}, async (scenario) => {
    const { host, world } = scenario
    await startWriter(scenario)
    await world.journal.write(localDevice(host('n1'), volumesOn(host('n1'))[0]!))
  })

  await expect(outcome).rejects.toThrow(/^unrecorded sole copy: n1/)
})

it('the safety checks detect the loss of the last copy after a node was destroyed', async () => {
  const outcome = runScenario({}, async (scenario) => {
    await startWriter(scenario)
    scenario.faults.destroy('n1')
    await scenario.attempt('RemoveReplica', { volume: 'v', node: 'n2' })
    for (const volume of volumesOn(scenario.host('n2'))) volume.content = new Map()
    await scenario.wait(1_000)
  })

  await expect(outcome).rejects.toThrow(/^lost writes/)
})

it('the safety checks take back the consent of a rollback that is cancelled', () =>
  runScenario({ supportsReflink: true }, async ({ createVm, run, state, until, wait, world }) => {
    await createVm('web', 3)
    await run('CreateVmSnapshot', { name: 'before', labels: {}, virtualMachine: 'web' })
    await until(() => state().runningOperations().length === 0)

    const uid = contentUidOf(state().volumes.get('web-root')!)
    const rollback = { name: 'web', snapshot: 'before', restart: true, requestId: '' }
    await run('RollbackVirtualMachine', rollback)
    expect(world.journal.deletable.has(uid)).toBe(true)

    const { meta } = state().runningOperation('VirtualMachineRollback', 'vm/web')!
    await run('CancelOperation', { name: meta.name })
    await wait(5_000)
    expect(world.journal.deletable.has(uid)).toBe(false)
  }))

it('the liveness checks detect Ready replicas that differ in an unacknowledged block', () =>
  runScenario({}, async (scenario) => {
    await startWriter(scenario)
    await scenario.until(() => checkRepaired(scenario).length === 0)

    writeFakeVolume(volumesOn(scenario.host('n2'))[0]!, 1, 'stray')
    expect(checkRepaired(scenario)).toEqual([expect.stringMatching(/^different replicas: v/)])
  }))

it('the liveness checks accept no wait for a node whose writes the others have', () =>
  runScenario({}, async (scenario) => {
    const home = await scenario.createVm('web', 3)
    const check = () => checkFailover(scenario, home, { mayAwaitProof: true })
    await scenario.wait(5_000)
    scenario.faults.powerOff(home)
    await scenario.wait(12_000)
    expect(check()).toEqual([expect.stringMatching(/^no failover/)])

    await scenario.until(() => scenario.isWriting('web'))
    expect(check()).toEqual([])
  }))

it('the liveness checks detect a frozen writer whose disk has every write', () =>
  runScenario({}, async (scenario) => {
    const { createVolume, faults, run, wait } = scenario
    await createVolume('v', { replicas: 3 })
    await run('AttachVolume', { ...ATTACH, node: 'n1' })
    await wait(5_000)

    // Without its agent, n1 cannot get a grant.
    faults.killAgent('n1')
    faults.cutReplication('n1')
    await wait(12_000)
    expect(checkFailover(scenario, 'n2', { mayAwaitProof: true })).toEqual([
      expect.stringMatching(/^frozen writer/),
    ])
  }))
