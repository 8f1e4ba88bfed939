/** A sole copy is listed while a second node is primary, or is about to be. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'
import {
  ATTACH,
  createRemoteVolume,
  expectRepaired,
  kernelOf,
  statusOf,
  untilWritten,
} from './steps.ts'

it('takes no former second primary for current that was listed after it had missed writes', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { attempt, faults, mounts, run, until, wait } = scenario
    const nodes = await createRemoteVolume(scenario, { replicas: 3 })
    const [source = '', stale = '', , client = ''] = nodes
    await run('AttachVolume', { ...ATTACH, node: source })
    await untilWritten(scenario)
    await run('AttachVolume', { ...ATTACH, node: stale, sharedMs: 600_000 })
    mounts.remove('v')
    mounts.add(source, 'v')
    await until(() => kernelOf(scenario, stale)?.role === 'Primary')

    faults.cutReplication(stale)
    await untilWritten(scenario)

    // A diskless client makes the writers need entries, just as one of them is detaching.
    const restart = faults.killAgent(stale)
    await run('DetachVolume', { volume: 'v', node: stale })
    await run('AttachVolume', { ...ATTACH, node: client, sharedMs: 600_000 })
    await run('DetachVolume', { volume: 'v', node: '' })
    restart()
    await until(() => !statusOf(scenario).writers)
    await wait(1_000)

    const refusal = await attempt('AttachVolume', { ...ATTACH, node: stale })
    expect(refusal?.reason).toBe('breaks-redundancy')
    await expectRepaired(scenario)
  }))

it('says why a diskless client waits if it reaches every replica but the sole copy', () =>
  runScenario({}, async (scenario) => {
    const { attempt, faults, run, until, wait } = scenario
    const [alone = '', , client = ''] = await createRemoteVolume(scenario, { replicas: 2 })
    await run('AttachVolume', { ...ATTACH, node: alone })
    await untilWritten(scenario)
    faults.cutReplication(alone)
    await untilWritten(scenario)
    await run('DetachVolume', { volume: 'v', node: alone })
    await until(() => !statusOf(scenario).writers)
    await wait(1_000)

    await run('AttachVolume', { ...ATTACH, node: client })
    await wait(3_000)

    const remedy = `use ${alone}, or restore the replication link`
    const writable = statusOf(scenario).conditions.find(({ type }) => type === 'Writable')
    expect(writable?.message).toContain(remedy)
    expect((await attempt('AttachVolume', { ...ATTACH, node: client }))?.details.join()).toContain(
      remedy,
    )

    faults.repair()
    await untilWritten(scenario)
  }))
