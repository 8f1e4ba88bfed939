/** A live migration can be cancelled after its guest has resumed on the target. */
import { expect, it } from 'vitest'
import { fenceIfRequired } from '../overlapping/liveness.ts'
import { runScenario } from '../scenario.ts'
import { expectRepaired, nodesOf, postponeHealing } from './steps.ts'

it.each([1_500, 10_000])(
  'keeps the writes that only the target of a cancelled migration has, when it reboots after %i ms',
  (ms) =>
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

it("a node's delayed report that it removed a VM after one migration does not count as cleanup of the next migration", () =>
  runScenario({}, async ({ createVm, faults, guestsOf, isWriting, run, state, until, wait }) => {
    const vm = () => state().virtualMachines.get('web')!.status

    const cancel = () => {
      const { name } = state().runningOperation('VirtualMachineMove', 'vm/web')!.meta
      return run('CancelOperation', { name })
    }

    const first = await createVm('web', 3)
    await run('MoveVirtualMachine', { name: 'web', toNode: '' })

    const second = vm().targetNode

    // The first node removes the VM at once, but its confirmation is late.
    await until(() => guestsOf('web').includes(second), 1)
    faults.delayReports(first, 6_000)
    await until(() => vm().node === second)
    await wait(1_000)

    await run('MoveVirtualMachine', { name: 'web', toNode: first, allowRestart: true })
    await wait(100)
    await cancel()
    await wait(100)

    const assignment = () => state().table('hostItem').get(`${first}/machine/web`)
    expect(await until(() => !assignment())).toBeGreaterThan(5_800)
    await until(() => isWriting('web'))
  }))

it('asks to fence the isolated source of a cancelled migration on DRBD 8.4, and then goes on', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { createVm, faults, guestsOf, host, isWriting, run, state, until, wait } = scenario
    const source = await createVm('web', 2)
    await run('MoveVirtualMachine', { name: 'web', toNode: '' })

    const { name } = state().runningOperation('VirtualMachineMove', 'vm/web')!.meta
    await until(() => guestsOf('web').length === 0, 1)
    faults.cutControl(source)
    await run('CancelOperation', { name })
    await until(() => host(source).vms.guests.size === 0 && guestsOf('web').length === 1, 1)
    faults.cutReplication(source)
    await wait(60_000)
    expect(isWriting('web')).toBe(false)

    await scenario.complete(fenceIfRequired(scenario, source))

    expect(await until(() => isWriting('web'))).toBeLessThan(30_000)
    await expectRepaired(scenario)
  }))

it.each(['isolate', 'powerOff'] as const)(
  'restarts a VM on the rebooted source of a cancelled migration, after %s of its target',
  (fault) =>
    runScenario({}, async (scenario) => {
      const { createVm, faults, guestsOf, host, isWriting, run, state, until } = scenario
      const source = await createVm('web', 3)
      await run('MoveVirtualMachine', { name: 'web', toNode: '' })

      const { name } = state().runningOperation('VirtualMachineMove', 'vm/web')!.meta
      const target = state().virtualMachines.get('web')!.status.targetNode
      await until(() => host(target).vms.guests.size > 0, 1)
      faults[fault](target)
      await run('CancelOperation', { name })
      faults.powerOff(source)()
      await scenario.wait(5_000)

      expect(await until(() => isWriting('web'))).toBeLessThan(60_000)
      expect(guestsOf('web')).toEqual([source])
      await expectRepaired(scenario)
    }),
)

it('restarts a VM of one replica whose target was cut off during its migration', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, guestsOf, host, isWriting, run, state, until, wait } = scenario
    const source = await createVm('web', 2)
    const spare = nodesOf(scenario, 'web-root').find((one) => one !== source)!
    await run('RemoveReplica', { volume: 'web-root', node: spare })
    await until(() => state().volumes.get('web-root')!.status.replicas.length === 1)

    for (const guest of host(source).vms.guests.values()) guest.isBusy = true
    await run('MoveVirtualMachine', { name: 'web', toNode: spare, withLocalDisks: true })
    await until(() => host(spare).vms.guests.size > 0)
    faults.isolate(spare)

    const change = { name: 'web', setLabels: {}, removeLabels: [], expectedResourceVersion: 0 }
    await wait(1_500)
    await run('UpdateVirtualMachine', { ...change, runPolicy: 'Halted' })
    await wait(5_000)
    await run('UpdateVirtualMachine', { ...change, runPolicy: 'Always' })
    await wait(5_000)
    await until(() => isWriting('web'))
    expect(guestsOf('web')).toEqual([source])
  }))

it('lets the source write again soon after its target has died, beside an outdated replica', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, host, isWriting, run, until, wait } = scenario
    await postponeHealing(scenario)
    const source = await createVm('web', 3)
    const [target = '', third = ''] = nodesOf(scenario, 'web-root').filter((one) => one !== source)
    const reconnect = faults.isolate(third)
    await wait(20_000)

    for (const guest of host(source).vms.guests.values()) guest.isBusy = true
    await run('MoveVirtualMachine', { name: 'web', toNode: target })
    await until(() => host(target).vms.guests.size > 0)

    // A write that is in flight keeps the returning replica from resyncing.
    faults.killAgent(target)
    scenario.world.replication.dropPackets(source, target)
    await wait(2_000)
    faults.powerOff(target)
    await wait(2_000)
    reconnect()
    await wait(5_000)
    expect(await until(() => isWriting('web'))).toBeLessThan(30_000)
  }))
