/** A restored cluster state must not reconnect a replica that was replaced after the backup. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'
import { ATTACH, completeDisks, untilWritten } from './steps.ts'

const CASES = [2, 3].flatMap((replicas) =>
  ['attached', 'detached'].flatMap((use) =>
    ['no other fault', 'a move in the backup', 'an unreachable peer', 'a power cut'].map(
      (obstacle) => ({
        replicas,
        use,
        obstacle,
      }),
    ),
  ),
)

it.each(CASES)(
  'a cluster restore does not reconnect a replaced primary: $replicas replicas, $use, $obstacle',
  ({ replicas, use, obstacle }) =>
    runScenario({ nodes: 5 }, async (scenario) => {
      const { createVolume, faults, host, run, state, until, wait, world } = scenario
      const status = () => state().volumes.get('v')!.status
      await createVolume('v', { replicas })

      const [replaced = '', survivor = ''] = status().replicas.map(({ node }) => node)
      await run('AttachVolume', { ...ATTACH, node: replaced })
      await wait(3_000)

      if (obstacle === 'a move in the backup') {
        await run('MoveReplica', { volume: 'v', fromNode: replaced, toNode: '', toPool: '' })
        await wait(10_000)
      }

      const backup = world.disk.clone()

      faults.isolate(replaced)
      await until(() => status().replicas[0]!.phase === 'Deleting')
      await wait(10_000)
      await run('AttachVolume', { ...ATTACH, node: survivor })
      await wait(3_000)
      if (use === 'detached') await run('DetachVolume', { volume: 'v', node: survivor })

      await wait(1_000)

      if (obstacle === 'an unreachable peer') faults.isolate(status().replicas.at(-1)!.node)

      if (obstacle === 'a power cut') {
        for (const { name } of world.hosts) faults.powerOff(name)
      }

      await wait(1_000)
      faults.restore(backup)
      await wait(5_000)
      faults.repair()
      await wait(60_000)

      const connections = host(replaced)
        .replicated.list()
        .flatMap(({ peers }) => peers.map(({ connection }) => connection))

      expect(connections).not.toContain('Connected')
      expect(completeDisks(scenario)).toContain(survivor)
      expect(completeDisks(scenario)).not.toContain(replaced)

      // The remedy that the volume's condition names. A restored move retires its source itself.
      if (status().replicas[0]!.phase !== 'Deleting') {
        await run('RemoveReplica', { volume: 'v', node: replaced })
        await wait(10_000)
      }

      // Without quorum, the survivor cannot rule out writes on a replica that the backup lacks.
      const isAlone = replicas === 2 && use === 'detached' && obstacle === 'an unreachable peer'
      const force = obstacle === 'a power cut' || isAlone
      if (force) {
        const refusal = await scenario.attempt('AttachVolume', { ...ATTACH, node: survivor })
        expect(refusal?.message).toContain('got a replica after the restored backup')
      }

      await run('AttachVolume', { ...ATTACH, node: survivor, force })
      await until(() => host(survivor).replicated.list()[0]?.role === 'Primary')
      await untilWritten(scenario)
      expect(status().conditions.filter(({ reason }) => reason === 'Restored')).toEqual([])
    }),
)

it.each(['before', 'after'])(
  'completes a cancelled move that a cluster restore revives, if the target reports %s its peers',
  (order) =>
    runScenario({ nodes: 4 }, async ({ createVolume, faults, run, state, until, wait, world }) => {
      const status = () => state().volumes.get('v')!.status
      await createVolume('v', { replicas: 3 })

      const members = status().replicas.map(({ node }) => node)
      await run('MoveReplica', { volume: 'v', fromNode: members[0]!, toNode: '', toPool: '' })

      const { operation, toNode } = status().move!
      const backup = world.disk.clone()

      await run('CancelOperation', { name: operation })
      await until(() => status().replicas.length === 3)
      await wait(3_000)

      for (const node of order === 'before' ? members : [toNode]) faults.cutControl(node)
      faults.restore(backup)
      await wait(3_000)
      faults.repair()

      await until(() => status().replicas[0]!.phase === 'Deleting')
      expect(status().replicas.at(-1)).toMatchObject({ node: toNode, phase: 'Ready' })
    }),
)

it('after a cluster restore, reconnects unchanged replicas whose nodes report before DRBD is up', () =>
  runScenario({}, async ({ createVolume, faults, run, state, until, wait, world }) => {
    const status = () => state().volumes.get('v')!.status
    await createVolume('v', { replicas: 2 })

    const backup = world.disk.clone()
    await run('AttachVolume', { ...ATTACH, node: status().replicas[0]!.node })
    await wait(3_000)

    for (const { name } of world.hosts) faults.powerOff(name)
    faults.restore(backup)
    await wait(5_000)
    faults.repair()
    await wait(20_000)

    await until(() => status().phase === 'Ready')
    expect(status().conditions.filter(({ reason }) => reason === 'Restored')).toEqual([])
  }))
