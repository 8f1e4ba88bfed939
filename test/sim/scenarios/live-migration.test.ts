/** A live migration attaches its target early. That must not let the VM start on stale data. */
import { describe, expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'
import { createRemoteVm, expectNoWrites, expectRepaired, migrateVm } from './steps.ts'

describe.each(['Secondary', 'Primary'])('when a link fails while the target is %s', (role) => {
  it.each(['rebooted', 'reinstalled', 'fenced'])(
    'keeps the writes of a source that is %s',
    (fate) =>
      runScenario({ drbd: 8 }, async (scenario) => {
        const { createVm, faults, host, isWriting, run, state, until, wait } = scenario
        const source = await createVm('web', 2)
        const volume = () => state().volumes.get('web-root')!.status
        const target = volume().replicas.find(({ node }) => node !== source)!.node

        await run('MoveVirtualMachine', { name: 'web', toNode: target })
        await until(() => volume().attachments?.length === 2, 1)
        await until(() => host(target).replicated.list()[0]?.role === role, 1)

        const reconnect = faults.cutLink(source, target)
        await wait(20_000)
        expect(scenario.guestsOf('web')).toEqual([source])

        const powerOn = faults.powerOff(source)
        if (fate === 'reinstalled') host(source).eraseSystem()

        await wait(10_000)

        if (fate === 'fenced') {
          await run('ConfirmNodeOff', { node: source, why: 'powered off' })
          await wait(60_000)

          // Neither of two primaries gets a grant, so the source has written nothing alone.
          expect([scenario.guestsOf('web'), isWriting('web')]).toEqual([[target], true])
        }

        powerOn()
        await wait(60_000)

        reconnect()
        await until(() => isWriting('web'))
      }),
  )
})

it('fails a migration whose source reboots, and restarts the VM', () =>
  runScenario({}, async ({ createVm, faults, isWriting, run, state, until }) => {
    const source = await createVm('web', 3)
    const powerOn = faults.powerOff(source)
    await run('MoveVirtualMachine', { name: 'web', toNode: '' })

    const { name } = state().runningOperation('VirtualMachineMove', 'vm/web')!.meta

    powerOn()
    await until(() => isWriting('web'))
    expect(state().operations.get(name)?.phase).toBe('Failed')
  }))

it('restarts a VM whose migration target fails after the source has handed the guest over', () =>
  runScenario({}, async ({ createVm, faults, host, isWriting, run, state, until }) => {
    const source = await createVm('web', 3)
    await run('MoveVirtualMachine', { name: 'web', toNode: '' })

    const { targetNode } = state().virtualMachines.get('web')!.status

    await until(() => host(source).vms.guests.size === 0, 1)
    faults.powerOff(targetNode)
    await until(() => isWriting('web'))
  }))

it('restarts a VM on the target if its isolated migration source reboots with a failing disk', () =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { createVm, faults, guestsOf, host, isWriting, run, until, wait } = scenario
    const source = await createVm('web', 2)
    const reconnect = faults.isolate(source)
    await run('MoveVirtualMachine', { name: 'web', toNode: '' })
    await expectNoWrites(scenario, 5_000)

    const powerOn = faults.powerOff(source)
    host(source).diskFaults = 1
    reconnect()
    powerOn()
    await until(() => isWriting('web'))
    await wait(2_000)
    expect(guestsOf('web')).not.toContain(source)

    host(source).diskFaults = 0
    await expectRepaired(scenario)
  }))

it('keeps the guest on the source if DRBD demotes the target during the copy', () =>
  runScenario({}, async ({ createVm, faults, host, isWriting, run, state, until, wait }) => {
    const source = await createVm('web', 3)
    const [guest] = host(source).vms.guests.values()
    await run('MoveVirtualMachine', { name: 'web', toNode: '' })

    const { name } = state().runningOperation('VirtualMachineMove', 'vm/web')!.meta
    const target = host(state().virtualMachines.get('web')!.status.targetNode)

    guest!.isBusy = true
    await until(() => target.vms.guests.size > 0, 1)

    const reconnect = faults.cutReplication(target.name)
    host(source).vms.write()
    reconnect()
    await until(() => target.replicated.list()[0]?.role === 'Secondary', 1)
    await wait(3_000)

    guest!.isBusy = false
    await wait(20_000)
    expect(state().operations.get(name)?.phase).toBe('Failed')
    expect([...host(source).vms.guests.values()][0]).toBe(guest)
    expect(isWriting('web')).toBe(true)
  }))

it.each([0, 3_000])(
  'keeps the guest off a target that has lost only its link to the source %i ms before the switchover',
  (leadMs) =>
    runScenario({}, async (scenario) => {
      const { createVm, faults, guestsOf, host, isWriting, run, state, until, wait } = scenario
      const source = await createVm('web', 3)
      const [guest] = host(source).vms.guests.values()
      await run('MoveVirtualMachine', { name: 'web', toNode: '' })

      const target = host(state().virtualMachines.get('web')!.status.targetNode)
      guest!.isBusy = true
      await until(() => target.vms.guests.size > 0, 1)

      // Both primaries keep their quorum with the third replica, and both stay UpToDate.
      const reconnect = faults.cutLink(source, target.name)
      host(source).vms.write()
      await wait(leadMs)

      guest!.isBusy = false
      await wait(60_000)
      expect(guestsOf('web')).not.toContain(target.name)
      expect(isWriting('web')).toBe(true)

      reconnect()
      await expectRepaired(scenario)
    }),
)

it.each(['link', 'target', 'third'])(
  'keeps the guest running if the %s fails during the copy',
  (what) =>
    runScenario({}, async ({ createVm, faults, host, isWriting, run, state, until, wait }) => {
      const source = await createVm('web', 3)
      const [guest] = host(source).vms.guests.values()
      await run('MoveVirtualMachine', { name: 'web', toNode: '' })

      const { targetNode } = state().virtualMachines.get('web')!.status
      const third = ['n1', 'n2', 'n3'].find((node) => node !== source && node !== targetNode)!
      guest!.isBusy = true
      await until(() => host(targetNode).vms.guests.size > 0, 1)

      if (what === 'link') faults.cutLink(source, targetNode)
      else faults.powerOff(what === 'target' ? targetNode : third)

      await wait(60_000)
      expect([...host(source).vms.guests.values()][0]).toBe(guest)
      expect(isWriting('web')).toBe(true)
    }),
)

it('does not report a VM as Ready while its migration target fails to take it over', () =>
  runScenario({}, async ({ createVm, faults, host, isWriting, run, state, until, wait }) => {
    const source = await createVm('web', 3)
    const vm = () => state().virtualMachines.get('web')!.status
    const ready = () => vm().conditions.find(({ type }) => type === 'Ready')
    await run('MoveVirtualMachine', { name: 'web', toNode: '' })

    await until(() => host(source).vms.guests.size === 0, 1)

    const startAgent = faults.killAgent(vm().targetNode)
    await wait(5_000)
    expect(ready()).toMatchObject({ status: 'False', reason: 'Paused' })

    startAgent()
    await until(() => isWriting('web') && ready()?.status === 'True')
  }))

it.each([8, 9] as const)(
  'restarts a VM whose migration is cancelled as its target dies, after fencing only on DRBD 8.4: %i',
  (drbd) =>
    runScenario({ drbd, nodes: 4 }, async (scenario) => {
      const { createVm, faults, guestsOf, host, isWriting, run, state, until, wait } = scenario
      const source = await createVm('web', 2)
      const vm = () => state().virtualMachines.get('web')!.status
      await run('MoveVirtualMachine', { name: 'web', toNode: '' })

      const { name } = state().runningOperation('VirtualMachineMove', 'vm/web')!.meta
      const { targetNode } = vm()
      await until(() => host(source).vms.guests.size === 0, 1)

      faults.powerOff(targetNode)
      await run('CancelOperation', { name })

      if (drbd === 8) {
        await wait(60_000)
        expect(guestsOf('web')).toEqual([])
        expect(JSON.stringify(vm().conditions)).toMatch(new RegExp(`confirm-off ${targetNode}`))
        await run('ConfirmNodeOff', { node: targetNode, why: '' })
      }

      await until(() => isWriting('web'))
      await expectRepaired(scenario)
    }),
)

describe('between two nodes without a replica', () => {
  /** Runs the VM on a diskless client, and returns that node, a replica's and a fourth. */
  async function startOnClient(scenario: Scenario) {
    const [holder = '', , source = '', target = ''] = await createRemoteVm(scenario)
    await migrateVm(scenario, source)
    return { holder, source, target }
  }

  it('live-migrates a VM from one diskless client to another, and back', () =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const { guestsOf, isWriting, run, until, wait } = scenario
      const { source, target } = await startOnClient(scenario)

      for (const toNode of [target, source]) {
        await run('MoveVirtualMachine', { name: 'web', toNode })
        await wait(60_000)
        expect(guestsOf('web')).toEqual([toNode])
        await until(() => isWriting('web'))
      }
    }))

  it('fails the migration if the source loses its connection to a replica', () =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const { faults, guestsOf, host, run, state, until, wait } = scenario
      const { holder, source, target } = await startOnClient(scenario)

      for (const guest of host(source).vms.guests.values()) guest.isBusy = true
      await run('MoveVirtualMachine', { name: 'web', toNode: target })

      const { name } = state().runningOperation('VirtualMachineMove', 'vm/web')!.meta

      await until(() => host(target).vms.guests.size > 0, 1)
      faults.cutLink(source, holder)
      await wait(60_000)

      expect(guestsOf('web')).toEqual([source])
      expect(state().operations.get(name)?.message).toContain(`its replica on ${holder}`)
    }))
})
