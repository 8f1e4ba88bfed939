import { expect, it } from 'vitest'
import { createPopulatedWorld, helloOf } from '../../../testing/index.ts'
import { planMaintenance } from './maintenance.ts'

it("a maintenance plan estimates a node's downtime from its last reboot, and ignores an outage without a reboot", () => {
  const world = createPopulatedWorld()
  const isBack = (bootId: string) =>
    world.run('RecordHello', 'n1', { hello: helloOf('n1', { bootId }), address: '' })

  const goes = () =>
    world.run('SetNodePhase', 'n1', { node: 'n1', phase: 'Offline', reason: 'silent' })

  const tookMs = () => {
    const request = { nodes: ['n1'], isDrain: false, maximumAway: 1 }
    return [...planMaintenance(world.state, world.stamp('plan'), request)].find(Boolean)?.durationMs
  }

  isBack('b1')
  goes()
  isBack('b1')
  world.advance(3_600_000)
  isBack('b2')
  expect(tookMs()).toBeUndefined()
  goes()
  world.advance(60_000)
  isBack('b3')
  expect(tookMs()).toBeGreaterThanOrEqual(60_000)
  expect(tookMs()).toBeLessThan(120_000)
})
