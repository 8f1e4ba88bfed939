/** How soon a VM fails over with the default timers, and that the old guest is gone by then. */
import { describe, expect, it } from 'vitest'
import { runScenario, type Scenario } from '../scenario.ts'

/** Heartbeats and controllers run periodically, so the moment of the fault matters. */
const OFFSETS_MS = [0, 700, 1_400, 2_100]

function withVm(offsetMs: number, script: (scenario: Scenario, home: string) => Promise<void>) {
  return runScenario({ seed: offsetMs + 1 }, async (scenario) => {
    await scenario.run('UpdateSettings', { values: { 'replication.heal-after': 600_000 } })

    const home = await scenario.createVm('web', 3)
    await scenario.wait(2_000 + offsetMs)
    await script(scenario, home)
  })
}

describe.each(OFFSETS_MS)('with a fault at %d ms', (offsetMs) => {
  it('the replacement starts within 30 s of a power cut', () =>
    withVm(offsetMs, async ({ faults, guestsOf, until }, home) => {
      faults.powerOff(home)

      const elapsedMs = await until(() => guestsOf('web').some((node) => node !== home))
      expect(elapsedMs).toBeLessThan(30_000)
    }))

  it('an outage of 15 s restarts nothing', () =>
    withVm(offsetMs, async ({ faults, guestsOf, isWriting, state, wait }, home) => {
      const startedAt = () => state().virtualMachines.get('web')!.status.startedAt
      const before = startedAt()

      const repair = faults.isolate(home)
      await wait(15_000)
      repair()
      await wait(40_000)
      expect([guestsOf('web'), startedAt(), isWriting('web')]).toEqual([[home], before, true])
    }))

  it('the old guest dies first, although its node is the last to notice the lost session', () =>
    withVm(offsetMs, async ({ faults, guestsOf, state, until, wait, world }, home) => {
      // The node does not hear that its session is closed, so it waits for its keepalive to fail.
      const { dispatcher } = world.coordinator()!()
      const { accept } = dispatcher
      dispatcher.accept = (link) => accept({ ...link, close: () => undefined })
      world.network.disconnect(home)
      await wait(2_000)

      faults.cutReplication(home)
      world.network.mute.add(home)
      world.network.deaf.add(home)
      await until(() => state().nodes.get(home)!.status.phase === 'Offline')
      await wait(8_000)
      faults.cutControl(home)

      await until(() => state().virtualMachines.get('web')!.status.node !== home, 10)
      expect(guestsOf('web')).not.toContain(home)
    }))
})
