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

      // Only a replica that is connected to the tiebreaker learns of the old primary through it.
      await until(() => device(next)?.peers.some(({ connection }) => connection === 'Connected'))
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

it('leaves both replicas Outdated if a cluster restore has come in between', () =>
  runScenario({}, async (scenario) => {
    const { faults, host, run, until, wait, world } = scenario
    const disk = (node: string) => host(node).replicated.list()[0]?.disk
    const { old, next, startOldAgent, reachTiebreaker, reachPeer } = await failOver(scenario)
    await run('DetachVolume', { volume: 'v', node: next })
    await wait(1_000)

    reachTiebreaker()
    await until(() => disk(next) === 'Outdated')
    reachPeer()
    await wait(2_000)

    faults.restore(world.disk.clone())
    startOldAgent()
    await wait(60_000)
    expect([disk(old), disk(next)]).toEqual(['Outdated', 'Outdated'])

    await run('AttachVolume', { ...ATTACH, node: next, force: true })
    await until(() => scenario.state().volumes.get('v')!.status.phase === 'Ready')
  }))

it('restarts a diskless VM whose replicas were outdated by the target of its cancelled migration', () =>
  runScenario({}, async (scenario) => {
    const { createVm, faults, guestsOf, host, isWriting, run, state, until, wait, world } = scenario
    const device = (node: string) => host(node).replicated.list()[0]
    const move = { name: 'web', withLocalDisks: false, leaveSnapshots: false, allowRestart: false }
    await createVm('web', 2)

    const [target = '', other = '', diskless = ''] = state()
      .volumes.get('web-root')!
      .status.replicas.map(({ node }) => node)

    await run('MoveVirtualMachine', { ...move, toNode: diskless })
    await until(() => state().runningOperations().length === 0 && isWriting('web'))
    await wait(30_000)
    await run('MoveVirtualMachine', { ...move, toNode: target })
    await until(() => world.history().at(-1)?.includes(`on ${diskless} is paused`), 1)
    await wait(100)

    // The target stays Primary while it misses writes, because its agent is down.
    const startAgent = faults.killAgent(target)
    const reachGuest = faults.cutReplication(target)
    const reachOther = faults.cutLink(target, other)
    await run('CancelOperation', { name: state().runningOperations()[0]!.meta.name })
    await wait(3_000)

    reachGuest()
    await until(() => device(other)?.disk === 'Outdated')
    reachOther()
    await wait(2_000)
    expect([device(target)?.disk, device(other)?.disk]).toEqual(['Outdated', 'Outdated'])

    startAgent()
    await until(() => state().volumes.get('web-root')!.status.phase === 'Ready' && isWriting('web'))
    expect(guestsOf('web')).toHaveLength(1)
  }))

it('recovers if a move has copied the Outdated replica before the replaced primary returns', () =>
  runScenario({}, async (scenario) => {
    const { faults, host, run, state, until, wait } = scenario
    const disk = (node: string) => host(node).replicated.list()[0]?.disk
    const status = () => state().volumes.get('v')!.status
    const { old, next, startOldAgent, reachTiebreaker, reachPeer } = await failOver(scenario)
    const target = status().replicas.find(({ role }) => role === 'TieBreaker')!.node
    await run('DetachVolume', { volume: 'v', node: next })
    await wait(1_000)

    const tellTarget = faults.cutControl(target)
    await run('MoveReplica', { volume: 'v', fromNode: old, toNode: target, toPool: '' })
    reachTiebreaker()
    await until(() => disk(next) === 'Outdated')

    const powerOn = faults.powerOff(old)
    tellTarget()
    await until(() => disk(target) === 'Outdated')

    reachPeer()
    powerOn()
    startOldAgent()
    await until(() => status().phase === 'Ready' && !status().move)
    expect([disk(next), disk(target)]).toEqual(['UpToDate', 'UpToDate'])
  }))
