/** The source of a live migration can stay primary long after its guest has left. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'
import { expectRepaired, kernelOf } from './steps.ts'

it("keeps a VM's disk attached if the migration source returns while the target is unavailable", () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { createVm, faults, guestsOf, run, state, until, wait } = scenario
    const status = () => state().volumes.get('web-root')!.status
    const source = await createVm('web', 2)
    await run('MoveVirtualMachine', { name: 'web', toNode: '' })

    const target = state().virtualMachines.get('web')!.status.targetNode

    await until(() => guestsOf('web').includes(target), 1)

    const reconnectSource = faults.cutControl(source)
    await until(() => state().virtualMachines.get('web')!.status.node === target)

    // The two primaries refuse each other when the link returns.
    const reconnectTarget = faults.cutControl(target)
    const repairLink = faults.cutLink(source, target)
    await wait(3_000)
    repairLink()
    await wait(2_000)

    reconnectSource()
    await until(() => kernelOf(scenario, source)?.role === 'Secondary')
    reconnectTarget()

    await expectRepaired(scenario)
    expect(status().attachments).toMatchObject([{ node: target }])
    expect(guestsOf('web')).toEqual([target])
  }))
