/** A restored cluster state must not start a second writer beside one that it does not know. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'

const ATTACH = { volume: 'v', sharedMs: 0, force: false }

it.each([
  { hasMoved: false, problem: 'has not reported since the restore' },
  { hasMoved: true, problem: 'got a replica after the restored backup' },
])('does not promote the earlier writer beside a node that $problem', ({ hasMoved, problem }) =>
  runScenario({ drbd: 8 }, async (scenario) => {
    const { attempt, createVolume, faults, host, run, state, until, wait, world } = scenario
    const status = () => state().volumes.get('v')!.status
    await run('UpdateReplicationSettings', { settings: { healAfterMs: 3_600_000 } })
    await createVolume('v', { replicas: 2 })
    const [earlier = '', peer = ''] = status().replicas.map(({ node }) => node)
    await run('AttachVolume', { ...ATTACH, node: earlier })
    await wait(3_000)
    const backup = world.disk.clone()

    if (hasMoved) await run('MoveReplica', { volume: 'v', fromNode: peer, toNode: '', toPool: '' })
    await until(() => !status().move)
    await run('DetachVolume', { volume: 'v', node: earlier })
    await wait(3_000)
    const later = status().replicas.at(-1)!.node
    await run('AttachVolume', { ...ATTACH, node: later })
    await wait(3_000)

    faults.isolate(later)
    faults.restore(backup)
    await wait(60_000)

    expect(host(earlier).replicated.list()[0]?.role).toBe('Secondary')
    expect((await attempt('AttachVolume', { ...ATTACH, node: earlier }))?.message).toContain(
      problem,
    )

    faults.powerOff(later)
    await run('AttachVolume', { ...ATTACH, node: earlier, force: true })
    expect(status().conditions.map(({ type }) => type)).not.toContain('UnrecordedWriter')
  }),
)
