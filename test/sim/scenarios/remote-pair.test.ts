/** A diskless writer of two replicas, which DRBD 9 counts as a tiebreaker. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'
import {
  ATTACH,
  createRemoteVolume,
  expectRepaired,
  postponeHealing,
  statusOf,
  untilWritten,
} from './steps.ts'

it('gets a grant while it reaches one replica, and loses it once both are in sync', () =>
  runScenario({ nodes: 3 }, async (scenario) => {
    const { faults, run, wait } = scenario
    await postponeHealing(scenario)

    const [replica = '', , writer = ''] = await createRemoteVolume(scenario, { replicas: 2 })
    await run('AttachVolume', { ...ATTACH, node: writer })
    await untilWritten(scenario)

    faults.cutLink(writer, replica)
    await wait(10_000)
    expect(statusOf(scenario).soleCopies).toMatchObject([{ node: writer, stage: 'Alone' }])
    await untilWritten(scenario)

    await expectRepaired(scenario)
    expect(statusOf(scenario).soleCopies).toMatchObject([{ node: writer, stage: 'Guarded' }])
  }))

it.for(['arrive', 'are cut off'])(
  'vouches for no stale replica that it reaches before its promotion, if reports %s',
  (reports) =>
    runScenario({ nodes: 3 }, async (scenario) => {
      const { faults, run, until, wait } = scenario
      await postponeHealing(scenario)

      const [ahead = '', stale = '', client = ''] = await createRemoteVolume(scenario, {
        replicas: 2,
      })

      faults.cutLink(ahead, stale)
      await run('AttachVolume', { ...ATTACH, node: ahead })
      await untilWritten(scenario)
      await run('DetachVolume', { volume: 'v', node: ahead })
      await wait(2_000)

      const reachStale = faults.cutLink(client, stale)
      await run('AttachVolume', { ...ATTACH, node: client })
      await until(() => statusOf(scenario).writers?.[0]?.stage === 'Attached', 1)

      const reconnect = reports === 'arrive' ? undefined : faults.cutControl(client)
      faults.cutLink(client, ahead)
      await wait(2_000)
      reachStale()

      // The agent restarts a client that accepts no peer's data, and DRBD forgets what it has seen.
      await wait(reconnect ? 150_000 : 2_000)
      reconnect?.()
      await wait(15_000)
      await run('DetachVolume', { volume: 'v', node: client })
      await wait(2_000)

      expect(statusOf(scenario).soleCopies?.map(({ node }) => node)).not.toEqual([stale])
      await expectRepaired(scenario)
    }),
)
