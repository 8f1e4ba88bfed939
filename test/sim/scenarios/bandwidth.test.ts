/** A drain's bandwidth limit holds for all of its copies together. */
import { expect, it } from 'vitest'
import { GIB } from '../admin.ts'
import { runScenario } from '../scenario.ts'
import { postponeHealing } from './steps.ts'

const LIMIT_BYTES_PER_SECOND = GIB / 32

it.each([
  ['replicas', 2, false],
  ['unreplicated volumes', 1, false],
  ['the replicas of running VMs', 2, true],
])('copies %s no faster than the limit', (_, replicas, hasVms) =>
  runScenario({ nodes: 3 }, async (scenario) => {
    const { createVm, createVolume, guestsOf, run, state, until } = scenario
    await postponeHealing(scenario)

    const setSchedulable = (node: string, schedulable: boolean) =>
      run('UpdateNode', {
        node,
        setLabels: {},
        removeLabels: [],
        schedulable,
      })

    // All replicas, and so all VMs, begin on the nodes that are open.
    const cordoned = replicas === 1 ? ['n2', 'n3'] : ['n3']
    for (const node of cordoned) await setSchedulable(node, false)

    for (const name of ['a', 'b']) {
      await (hasVms ? createVm(name, replicas) : createVolume(name, { replicas }))
    }

    for (const node of cordoned) await setSchedulable(node, true)

    const node = hasVms ? guestsOf('a')[0]! : 'n1'
    await run('DrainNode', {
      node,
      concurrency: 2,
      bandwidthBytesPerSecond: LIMIT_BYTES_PER_SECOND,
    })

    const elapsedMs = await until(() => state().runningOperations().length === 0)
    expect([...state().nodeIndex.volumesOn(node)]).toEqual([])
    expect(elapsedMs).toBeGreaterThanOrEqual(63_000)
    expect(elapsedMs).toBeLessThan(100_000)
  }),
)
