/** DRBD outdates a replica that sees a primary only through a third node, even a stale primary. */
import { expect, it } from 'vitest'
import { accept } from '../differences.ts'
import { runScenario, type Scenario } from '../scenario.ts'
import {
  ATTACH,
  createRemoteVm,
  expectNoWrites,
  expectRepaired,
  kernelOf,
  migrateVm,
  nodesOf,
  postponeHealing,
  untilWritten,
} from './steps.ts'

/** Fails three replicas over. The old primary stays Primary, because its agent is down. */
async function failOver(scenario: Scenario) {
  const { createVolume, faults, run, wait, world } = scenario
  await postponeHealing(scenario)
  await createVolume('v', { replicas: 3 })

  const [old = '', next = '', third = ''] = nodesOf(scenario)
  await run('AttachVolume', { ...ATTACH, node: old })
  await wait(4_000)

  const earlierBackup = world.disk.clone()
  faults.killAgent(old)

  const reachThird = faults.cutLink(old, third)
  faults.cutLink(old, next)
  await wait(10_000)
  await run('AttachVolume', { ...ATTACH, node: next })
  await untilWritten(scenario)

  return { earlierBackup, old, next, third, reachThird }
}

it.each(['detached', 'rebooted', 'detached before a move'])(
  'a replaced primary that reaches the third replica first outdates none, after the new one was %s',
  (change) =>
    runScenario({ nodes: 4 }, async (scenario) => {
      const { faults, run, wait } = scenario
      const { next, old, reachThird, third } = await failOver(scenario)

      if (change === 'rebooted') faults.powerOff(next)()
      else await run('DetachVolume', { volume: 'v', node: next })

      await wait(1_000)

      if (change.endsWith('move')) {
        await run('MoveReplica', { volume: 'v', fromNode: old, toNode: '', toPool: '' })
      }

      reachThird()
      await wait(20_000)
      expect([next, third].map((node) => kernelOf(scenario, node)?.disk)).toEqual([
        'UpToDate',
        'UpToDate',
      ])

      await expectRepaired(scenario)
      await run('AttachVolume', { ...ATTACH, node: next })
      await untilWritten(scenario)
    }),
)

it('keeps the newer writes if a restored backup no longer refuses the replaced primary', () =>
  runScenario({}, async (scenario) => {
    const { faults, run, wait } = scenario
    const { earlierBackup, next, reachThird } = await failOver(scenario)
    await run('DetachVolume', { volume: 'v', node: next })
    await wait(1_000)

    faults.restore(earlierBackup)
    reachThird()
    await expectNoWrites(scenario, 60_000)

    faults.repair()
    await wait(30_000)
    expect(await scenario.complete(accept(scenario))).toBeUndefined()
    await expectNoWrites(scenario, 30_000)
    await expectRepaired(scenario)
    await run('AttachVolume', { ...ATTACH, node: next })
    await untilWritten(scenario)
  }))

it('keeps the replicas of a diskless VM usable beside the isolated target of its cancelled migration', () =>
  runScenario({}, async (scenario) => {
    const { faults, guestsOf, host, isWriting, run, state, until, wait, world } = scenario
    const device = (node: string) => host(node).replicated.list()[0]
    const [target = '', other = '', diskless = ''] = await createRemoteVm(scenario)
    await migrateVm(scenario, diskless)
    await wait(30_000)
    await run('MoveVirtualMachine', { name: 'web', toNode: target })
    await until(() => world.history().at(-1)?.includes(`on ${diskless} is paused`), 1)
    await wait(100)

    // The target stays Primary because its agent is down, so the guest has to wait for it.
    const startAgent = faults.killAgent(target)
    const reachGuest = faults.cutReplication(target)
    const reachOther = faults.cutLink(target, other)
    await run('CancelOperation', { name: state().runningOperations()[0]!.meta.name })
    await wait(3_000)

    reachGuest()
    await wait(100)
    reachOther()
    await wait(2_000)
    expect([device(target)?.disk, device(other)?.disk]).toEqual(['UpToDate', 'UpToDate'])

    startAgent()
    await until(() => state().volumes.get('web-root')!.status.phase === 'Ready' && isWriting('web'))
    expect(guestsOf('web')).toHaveLength(1)
  }))
