/** A secondary that resyncs two replicas at once can overwrite a new write on one of them. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'
import {
  ATTACH,
  expectRepaired,
  kernelOf,
  nodesOf,
  postponeHealing,
  untilWritten,
} from './steps.ts'

it('resyncs two replicas from a secondary one after the other, without a coordinator', () =>
  runScenario({ nodes: 4, syncBytesPerSecond: 2 ** 16 }, async (scenario) => {
    const { faults, run, wait } = scenario
    await postponeHealing(scenario)
    await scenario.createVolume('v', { replicas: 4, sizeBytes: 2 ** 20 })

    const [writer = '', source = '', ...targets] = nodesOf(scenario)
    await run('AttachVolume', { ...ATTACH, node: writer })
    await untilWritten(scenario)

    for (const node of targets) faults.cutLink(writer, node)
    const repairs = targets.map((node) => faults.cutLink(source, node))
    await wait(60_000)

    faults.stopCoordinator()
    for (const repair of repairs) repair()

    const served = new Set<string>()
    for (let ms = 0; ms < 60_000 && served.size < 2; ms += 10) {
      const { peers } = kernelOf(scenario, source)!
      const running = peers.filter(({ replication }) => replication === 'SyncSource')
      expect(running.length).toBeLessThan(2)

      for (const { node } of running) served.add(node)
      await wait(10)
    }

    expect([...served].toSorted()).toEqual(targets.toSorted())
    await expectRepaired(scenario)
  }))
