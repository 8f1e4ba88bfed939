/** Failures of guests that random runs have found. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'

it('restarts a guest whose volume DRBD has demoted by force', () =>
  runScenario({}, async ({ createVm, faults, host, isWriting, run, until, wait }) => {
    const source = await createVm('web', 3)
    const toNode = source === 'n1' ? 'n2' : 'n1'

    // The source never hears of the migration, and then meets a second primary.
    const reconnectAgent = faults.cutControl(source)
    const reconnectPeers = faults.cutReplication(source)
    await run('MoveVirtualMachine', { name: 'web', toNode })
    await wait(5_000)
    reconnectPeers()
    await wait(1_000)
    expect(host(source).replicated.list()).toMatchObject([{ role: 'Secondary' }])

    reconnectAgent()
    await until(() => isWriting('web'))
  }))
