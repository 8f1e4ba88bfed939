/** A node that was confirmed off comes back while no coordinator is there to see it. */
import { expect, it } from 'vitest'
import { runScenario } from '../scenario.ts'
import { expectRepaired, kernelOf } from './steps.ts'

it.each([
  [8, 2],
  [9, 3],
] as const)(
  'starts no guest on that node, although its DRBD %i peers accept it',
  (drbd, replicas) =>
    runScenario({ drbd }, async (scenario) => {
      const { createVm, faults, guestsOf, run, state, until, wait, world } = scenario
      const node = await createVm('web', replicas)
      const peers = world.hosts.map(({ name }) => name).filter((name) => name !== node)
      const volume = () => state().volumes.get('web-root')!.status
      const isSeen = () =>
        volume().replicas.some(
          (replica) =>
            replica.node !== node &&
            replica.replication?.peers.some(
              (peer) => peer.node === node && peer.connection === 'Connected',
            ),
        )

      const powerOn = faults.powerOff(node)
      await until(() => state().nodes.get(node)!.status.phase === 'Offline' && !isSeen())

      // The peers do not hear of the failover, so they accept the node when it boots.
      const reconnects = peers.map((peer) => faults.cutControl(peer))
      await run('ConfirmNodeOff', { node, why: '' })

      const startCoordinator = faults.stopCoordinator()
      faults.cutControl(node)
      powerOn()
      for (const reconnect of reconnects) reconnect()
      await until(() => kernelOf(scenario, node)?.role === 'Primary')
      await wait(120_000)
      expect(guestsOf('web')).toEqual([])

      // No report tells of that visit, so the failover goes ahead at once.
      faults.cutReplication(node)
      await wait(500)
      startCoordinator()
      await until(() => guestsOf('web').length > 0)
      expect(peers).toContain(guestsOf('web')[0])

      faults.repair()
      await expectRepaired(scenario)
    }),
)
