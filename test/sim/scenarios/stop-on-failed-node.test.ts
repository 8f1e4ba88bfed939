/** A VM is stopped or deleted while its node cannot confirm that. */
import type { VirtualMachineSpec } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { runScenario, type Scenario, type ScenarioOptions } from '../scenario.ts'

const UPDATE = { name: 'web', setLabels: {}, removeLabels: [], expectedResourceVersion: 0 }

function sceneOf(scenario: Scenario, home: string) {
  const { run, state } = scenario
  const vm = () => state().virtualMachines.get('web')
  return {
    ...scenario,
    home,
    vm,
    phase: () => vm()?.status.phase,
    waitsFor: () => vm()?.status.conditions.find(({ type }) => type === 'Ready')?.message,
    attachments: () => state().volumes.get('web-root')?.status.attachments ?? [],
    stop: () => run('UpdateVirtualMachine', { ...UPDATE, runPolicy: 'Halted' }),
    start: () => run('UpdateVirtualMachine', { ...UPDATE, runPolicy: 'Always' }),
    remove: (keepVolumes = false) => run('DeleteVirtualMachine', { name: 'web', keepVolumes }),
    change: (fields: Partial<VirtualMachineSpec>) =>
      run('UpdateVirtualMachine', { ...UPDATE, spec: { ...vm()!.spec, ...fields } }),
  }
}

type Scene = ReturnType<typeof sceneOf>

function withVm(script: (scene: Scene) => Promise<void>, options: ScenarioOptions = {}) {
  return runScenario(options, async (scenario) => {
    await scenario.run('UpdateSettings', { values: { 'replication.heal-after': 600_000 } })
    await script(sceneOf(scenario, await scenario.createVm('web', options.drbd === 8 ? 2 : 3)))
  })
}

it.each<[string, (spec: VirtualMachineSpec) => Partial<VirtualMachineSpec>]>([
  ['an ordinary', () => ({})],
  ['a pinned', ({ rules }) => ({ rules: { ...rules, pinned: true } })],
  ['an unevictable', () => ({ evictionPolicy: 'Block' })],
])('%s VM is stopped once its isolated node has killed the guest', (_, changeOf) =>
  withVm(async ({ attachments, change, faults, guestsOf, home, phase, vm, ...scene }) => {
    await change(changeOf(vm()!.spec))
    faults.isolate(home)
    await scene.stop()
    await scene.wait(12_000)
    expect(guestsOf('web')).toEqual([home])
    expect(scene.waitsFor()).toMatch(/has lost quorum: the VM counts as stopped after/)

    expect(await scene.until(() => phase() === 'Stopped')).toBeLessThan(30_000)
    expect([guestsOf('web'), attachments(), vm()!.status.reserved]).toEqual([[], [], undefined])

    await scene.start()
    expect(await scene.until(() => scene.isWriting('web'))).toBeLessThan(10_000)
  }),
)

it.each(['stop', 'remove'] as const)('a node that returns after "%s" drops the VM', (request) =>
  withVm(async ({ faults, guestsOf, home, host, phase, state, until, wait, ...scene }) => {
    const powerOn = faults.powerOff(home)
    await scene[request]()

    const outcome = request === 'stop' ? 'Stopped' : undefined
    await until(() => phase() === outcome)

    powerOn()
    await until(() => !state().table('hostItem').has(`${home}/machine/web`))
    await wait(10_000)
    expect([phase(), guestsOf('web'), host(home).vms.domains.size]).toEqual([outcome, [], 0])
    expect(state().volumes.get('web-root')?.status.phase).toBe(outcome && 'Ready')
  }),
)

it('a deletion that keeps the volumes detaches them', () =>
  withVm(async ({ attachments, faults, home, remove, state, until, vm, wait, waitsFor }) => {
    faults.powerOff(home)
    await remove(true)
    await wait(15_000)
    expect(waitsFor()).toMatch(/counts as stopped after/)

    await until(() => !vm())
    expect([state().volumes.has('web-root'), attachments()]).toEqual([true, []])
  }))

it('a VM can be deleted if its node fails between stopping the guest and removing the VM', () =>
  withVm(async ({ faults, home, phase, remove, stop, until, vm }) => {
    await stop()
    await until(() => phase() === 'Stopped', 1)
    faults.powerOff(home)
    await remove()
    expect(phase()).toBe('Deleting')

    expect(await until(() => !vm())).toBeLessThan(45_000)
  }))

it('a start before the stop has finished leads to an ordinary failover', () =>
  withVm(async ({ faults, guestsOf, home, isWriting, start, stop, until, wait }) => {
    faults.isolate(home)
    await stop()
    await wait(15_000)
    await start()

    await until(() => guestsOf('web').some((node) => node !== home) && isWriting('web'))
    expect(guestsOf('web')).not.toContain(home)
  }))

it('a pinned VM with the run policy Manual is stopped, and stays off when its node returns', () =>
  withVm(async ({ change, faults, guestsOf, home, phase, run, until, vm, wait, ...scene }) => {
    await change({ runPolicy: 'Manual', rules: { ...vm()!.spec.rules, pinned: true } })
    await wait(2_000)

    const powerOn = faults.powerOff(home)
    await wait(15_000)
    expect(scene.waitsFor()).toMatch(/waits for it, because it is pinned/)

    await run('PowerVirtualMachine', { name: 'web', action: 'Stop' })
    await until(() => phase() === 'Stopped')

    powerOn()
    await wait(60_000)
    expect([phase(), guestsOf('web')]).toEqual(['Stopped', []])

    await run('PowerVirtualMachine', { name: 'web', action: 'Start' })
    await until(() => scene.isWriting('web'))
  }))

it('a VM is not stopped while only the agent of its node is dead', () =>
  withVm(async ({ faults, guestsOf, home, phase, stop, wait, waitsFor }) => {
    faults.killAgent(home)
    await stop()
    await wait(70_000)

    expect([phase(), guestsOf('web')]).toEqual(['Unknown', [home]])
    expect(waitsFor()).toMatch(/may still run it/)
  }))

it.each(['stop', 'remove'] as const)('without quorum, "%s" waits for fencing', (request) =>
  withVm(
    async ({ attachments, faults, home, phase, run, until, wait, waitsFor, ...scene }) => {
      faults.powerOff(home)
      await scene[request]()
      await wait(70_000)
      expect(waitsFor()).toContain(`keelson node confirm-off ${home}`)

      await run('ConfirmNodeOff', { node: home, why: 'powered off' })

      const outcome = request === 'stop' ? 'Stopped' : undefined
      expect(await until(() => phase() === outcome)).toBeLessThan(3_000)
      expect(attachments()).toEqual([])
    },
    { drbd: 8 },
  ),
)
