/** A live migration can be cancelled after its guest has resumed on the target. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'

it.each([1_500, 10_000])('keeps what the target wrote alone for %i ms before its reboot', (ms) =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { createVm, faults, guestsOf, host, isWriting, run, state, until, wait } = scenario
    const source = await createVm('web', 2)
    await run('MoveVirtualMachine', { name: 'web', toNode: '' })
    const { name } = state().runningOperation('VirtualMachineMove', 'vm/web')!.meta
    const target = state().virtualMachines.get('web')!.status.targetNode

    await until(() => host(source).vms.guests.size === 0, 1)
    await until(() => guestsOf('web').includes(target), 1)
    const reconnect = faults.cutLink(source, target)
    await run('CancelOperation', { name })
    await wait(ms)
    expect(state().virtualMachines.get('web')!.status.node).toBe(source)

    faults.powerOff(target)()
    await wait(30_000)
    reconnect()
    await until(() => isWriting('web'))
  }),
)
