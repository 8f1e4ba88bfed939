/** Failures of guests that random runs have found. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'

it('restarts a guest whose volume DRBD has demoted by force', () =>
  runScenario({}, async ({ createVm, host, isWriting, until, wait }) => {
    const { replicated, vms } = host(await createVm('web', 3))
    const [guest] = vms.guests.values()

    replicated.demoteByForce(replicated.list()[0]!.uid)
    await wait(1_000)
    expect(replicated.list()).toMatchObject([{ role: 'Secondary' }])

    await until(() => ![...vms.guests.values()].includes(guest!))
    await wait(5_000)
    await until(() => isWriting('web'))
  }))

it('promotes no target of a migration that its source has not heard of', () =>
  runScenario({}, async ({ createVm, faults, host, isWriting, run, until, wait }) => {
    const source = await createVm('web', 3)
    const toNode = source === 'n1' ? 'n2' : 'n1'
    const reconnectAgent = faults.cutControl(source)
    const reconnectPeers = faults.cutReplication(source)
    await run('MoveVirtualMachine', { name: 'web', toNode })
    await wait(5_000)

    reconnectPeers()
    await wait(1_000)
    const roles = [source, toNode].map((node) => host(node).replicated.list()[0]?.role)
    expect(roles).toEqual(['Primary', 'Secondary'])

    reconnectAgent()
    await until(() => isWriting('web'))
  }))

it('shows a guest on a full pool as paused also between its writes, until there is space', () =>
  runScenario({}, async ({ createVm, faults, isWriting, state, until, wait }) => {
    const ready = () =>
      state()
        .virtualMachines.get('web')!
        .status.conditions.find(({ type }) => type === 'Ready')!

    const node = await createVm('web', 1)
    const freeSpace = faults.fillPool(node)
    await wait(5_000)

    const { lastTransitionAt } = ready()
    await wait(120_000)
    expect(ready()).toMatchObject({ status: 'False', lastTransitionAt })
    expect(ready().message).toContain('free space on its node')

    freeSpace()
    await until(() => isWriting('web'))
    expect(await until(() => ready().status === 'True')).toBeLessThan(20_000)
  }))
