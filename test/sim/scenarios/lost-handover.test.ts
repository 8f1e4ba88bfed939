/** The source of a live migration can stay primary long after its guest has left. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'

it("attaches a VM's disk again after the migration source has returned while the target was unavailable", () =>
  runScenario({ drbd: 8 }, async ({ createVm, faults, guestsOf, run, state, until, wait }) => {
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
    await until(() => status().attachments === undefined)
    reconnectTarget()

    await until(() => status().phase === 'Ready' && status().attachments)
    expect(status().attachments).toMatchObject([{ node: target }])
    expect(guestsOf('web')).toEqual([target])
  }))
