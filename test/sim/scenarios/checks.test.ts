/** Shows that the simulated world works, and that each safety check can fail. */
import { expect, it } from 'vitest'
import { volumesOn } from '../devices.ts'
import { runScenario, type Scenario } from '../scenario.ts'

const ATTACH = { volume: 'v', sharedMs: 0, force: false }

/** Leaves n1 writing alone, on DRBD 8.4. */
async function isolateWriter({ createVolume, faults, run, wait }: Scenario): Promise<void> {
  await createVolume('v', { replicas: 2, nodes: ['n1', 'n2'] })
  await run('AttachVolume', { ...ATTACH, node: 'n1' })
  await wait(5_000)
  faults.isolate('n1')
  await wait(12_000)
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
