/** A node gets a desired state only after it has acknowledged the last, so it can skip some. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'
import { createRemoteVolume } from './steps.ts'

it('removes a diskless client that was added and removed again without its node knowing', () =>
  runScenario({ nodes: 4 }, async (scenario) => {
    const { faults, run, state, until, wait } = scenario
    const client = { volume: 'v', node: 'n4' }
    const attach = () => run('AttachVolume', { ...client, sharedMs: 0, force: false })
    const hasClient = () => state().volumes.get('v')!.status.replicas.length === 4
    await createRemoteVolume(scenario, { replicas: 3, nodes: ['n1', 'n2', 'n3'] })
    await attach()
    await wait(2_000)

    // Another change is in flight while the client comes and goes.
    faults.delayReports('n4', 3_000)
    await run('DetachVolume', client)
    await wait(500)
    await run('StartDiskTask', { node: 'n4', disk: 'sdb', task: 'Wipe', periodMs: 120_000 })

    // An attach is refused until the replicas have reported on the detach.
    await until(() => !hasClient() && !state().volumes.get('v')!.status.writers)
    await attach()
    await run('DetachVolume', client)
    await wait(20_000)

    expect(hasClient()).toBe(false)
  }))
