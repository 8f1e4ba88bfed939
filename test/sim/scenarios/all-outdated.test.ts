/** A replaced primary that returns by way of the tiebreaker leaves both replicas Outdated. */
import { expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'

const ATTACH = { volume: 'v', sharedMs: 0, force: false }

/** Fails the volume over. The old primary stays Primary, because its agent is down. */
async function failOver({ createVolume, faults, run, state, wait }: Scenario) {
  await createVolume('v', { replicas: 2 })

  const [old = '', next = '', tiebreaker = ''] = state()
    .volumes.get('v')!
    .status.replicas.map(({ node }) => node)

  await run('AttachVolume', { ...ATTACH, node: old })
  await wait(4_000)

  const startOldAgent = faults.killAgent(old)
  const reachTiebreaker = faults.cutLink(old, tiebreaker)
  const reachPeer = faults.cutLink(old, next)
  await wait(8_000)
  await run('AttachVolume', { ...ATTACH, node: next })
  await wait(2_000)

  return { old, next, startOldAgent, reachTiebreaker, reachPeer }
}

it.each(['detached', 'rebooted'])(
  'recovers a volume whose replaced primary reaches the tiebreaker first, after the new primary was %s',
  (change) =>
    runScenario({}, async (scenario) => {
      const { faults, host, run, state, until, wait } = scenario
      const device = (node: string) => host(node).replicated.list()[0]
      const status = () => state().volumes.get('v')!.status
      const { old, next, startOldAgent, reachTiebreaker, reachPeer } = await failOver(scenario)

      if (change === 'detached') await run('DetachVolume', { volume: 'v', node: next })
      else faults.powerOff(next)()

      await until(() => device(next)?.role === 'Secondary' && device(next)?.disk === 'UpToDate')
      reachTiebreaker()
      await until(() => device(next)?.disk === 'Outdated')
      reachPeer()
      await wait(2_000)
      expect([device(old)?.disk, device(next)?.disk]).toEqual(['Outdated', 'Outdated'])

      startOldAgent()
      await until(() => status().phase === 'Ready')
      expect(status().conditions.filter(({ type }) => type.startsWith('AllOutdated'))).toEqual([])

      // The scenario fails if this writer continues on data that lacks an acknowledged write.
      await run('AttachVolume', { ...ATTACH, node: next })
      await until(() => device(next)?.role === 'Primary')
      await wait(3_000)
    }),
)
