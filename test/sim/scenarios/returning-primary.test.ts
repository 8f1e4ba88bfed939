/** A primary returns after it was fenced, outvoted or replaced. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'
import { completeDisks, expectRepaired, kernelOf, postponeHealing } from './steps.ts'

it('does not promote a fenced node that boots without its peer or a coordinator', () =>
  runScenario({ drbd: 8 }, async ({ createVolume, faults, host, run, wait }) => {
    const attach = { volume: 'data', sharedMs: 0, force: false }
    await createVolume('data', { replicas: 2, nodes: ['n1', 'n2'] })
    await run('AttachVolume', { ...attach, node: 'n1' })
    await wait(4_000)

    const powerOn = faults.powerOff('n1')
    await wait(10_000)
    await run('ConfirmNodeOff', { node: 'n1', why: 'powered off' })
    await run('AttachVolume', { ...attach, node: 'n2' })

    faults.isolate('n1')
    powerOn()
    await wait(10_000)
    expect(host('n1').replicated.list()[0]?.role).toBe('Secondary')
  }))

it.each([1, 2, 3])('restarts a VM whose node returns after its replica was rebuilt (%d)', (seed) =>
  runScenario({ nodes: 4, seed }, async (scenario) => {
    const { createVm, faults, isWriting, state, until } = scenario
    const home = await createVm('web', 3)
    const reconnect = faults.isolate(home)

    const replicas = () => state().volumes.get('web-root')!.status.replicas
    await until(() => replicas().some(({ phase }) => phase === 'Deleting'))
    faults.slowPool(home, 2_000)
    reconnect()
    await until(() => isWriting('web'))
  }),
)

it('refuses the old primary after a failover until its agent demotes it, even if the new one has rebooted', () =>
  runScenario({}, async (scenario) => {
    const { createVolume, faults, run, state, wait } = scenario
    await postponeHealing(scenario)

    const attach = { volume: 'data', sharedMs: 0, force: false }
    await createVolume('data', { replicas: 2 })

    const [old = '', next = ''] = state()
      .volumes.get('data')!
      .status.replicas.map(({ node }) => node)

    await run('AttachVolume', { ...attach, node: old })
    await wait(4_000)

    faults.killAgent(old)

    const reconnect = faults.cutReplication(old)
    await wait(10_000)
    await run('AttachVolume', { ...attach, node: next })
    await wait(4_000)

    const powerOn = faults.powerOff(next)
    powerOn()
    await wait(2_000)
    reconnect()
    await wait(30_000)
    expect(kernelOf(scenario, old)).toMatchObject({ role: 'Primary', quorum: false })
    expect(completeDisks(scenario, 'data')).toEqual([next])

    await expectRepaired(scenario)
    expect(kernelOf(scenario, old)?.role).toBe('Secondary')
  }))

it.each([2, 3])(
  'keeps the writes of a primary that returns as one of %d replicas is rebuilt',
  (count) =>
    runScenario(
      { nodes: 4 },
      async ({ createVm, faults, isWriting, run, state, until, wait, world }) => {
        const home = await createVm('web', count)
        const volume = () => state().volumes.get('web-root')!.status
        const isRetiring = () => volume().replicas.some(({ phase }) => phase === 'Deleting')
        faults.cutControl(home)

        const reconnect = faults.cutReplication(home)
        await wait(9_000)
        await run('MoveReplica', { volume: 'web-root', fromNode: home, toNode: '', toPool: '' })

        // The old primary regains quorum before its peers hear of its removal.
        await until(isRetiring, 1)

        const cuts = world.hosts
          .filter(({ name }) => name !== home)
          .map(({ name }) => faults.cutControl(name))

        reconnect()
        await until(() => isWriting('web'))
        for (const repair of cuts) repair()
        await wait(10_000)

        faults.repair()
        await until(() => !isRetiring() && volume().phase === 'Ready')
        await wait(5_000)
        await until(() => isWriting('web'))
      },
    ),
)
