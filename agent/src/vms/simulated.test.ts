import { createLogger } from '@keelson/shared/logging'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock, MINIMAL_VM } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { type LocalVolumeAccess, startRunner } from '../reconcile/index.ts'
import { simulateVms } from './simulated.ts'

it('starts a VM only when its volume is Primary and has quorum', () => {
  const standings = new Map<string, LocalVolumeAccess>()
  const runner = startRunner([simulateVms], {
    clock: createFakeClock(),
    rng: seededRng(1),
    log: createLogger({ process: 'agent', level: 'silent' }),
    cluster: {
      isCoordinatorConnected: () => true,
      standings: () => standings,
      findApart: async () => undefined,
    },
    onChange: () => undefined,
  })

  const disks = [{ name: 'cd', volume: 'iso', bus: 'Virtio', isReadOnly: true }]
  const uid = '00000000-0000-4000-8000-000000000001'
  runner.offer([{ kind: 'machine', uid, intent: 'Present', spec: { ...MINIMAL_VM, disks } }])

  for (const [isUsable, peerVerdict] of [
    [false, 'Given'],
    [true, 'Refused'],
    [true, 'Given'],
  ] as const) {
    expect(runner.observed()[0]?.message).toContain('waiting for volume iso')
    standings.set('iso', { peerVerdict, isUsable, sizeBytes: 1 })
    runner.volumesChanged()
  }

  expect(runner.observed()).toMatchObject([{ status: { state: 'Running' } }])
})

it('a simulated node starts VMs at once, completes live migrations after a delay, and validates specs like a real node', async () => {
  const clock = createFakeClock({ now: 7_000 })
  const log = createLogger({ process: 'agent', level: 'silent' })
  const node = startRunner([simulateVms], {
    clock,
    rng: seededRng(1),
    log,
    onChange: () => undefined,
  })

  const fates = (change: object, intent: 'Present' | 'Absent' = 'Present') => {
    const uid = '00000000-0000-4000-8000-000000000001'
    node.offer([{ kind: 'machine', uid, intent, spec: { ...MINIMAL_VM, ...change } }])
    return node.observed()
  }

  const running = { state: 'Running', startedAt: 7_000, addresses: [] }
  expect(fates({})).toMatchObject([{ phase: 'Ready', status: running }])
  await clock.advance(1_000)
  expect(fates({ vcpus: 2 })).toMatchObject([{ status: running }])
  expect(fates({ isRunning: false })).toMatchObject([{ status: { state: 'Stopped' } }])
  expect(fates({ vcpus: 0 })).toMatchObject([{ phase: 'Failed' }])
  expect(fates({}, 'Absent')).toMatchObject([{ phase: 'Absent' }])

  const waits = { move: { role: 'Waits', peer: { node: 'n2' } } }
  expect(fates(waits)).toMatchObject([{ phase: 'Pending', status: { state: 'Starting' } }])

  const [n1, n2] = ['n1', 'n2'].map((node) => ({ node, uid: node, address: '192.0.2.1' }))
  const arrives = { role: 'Arrives', peer: n1, address: '192.0.2.1', startedAt: 5_000 }
  const coming = { isRunning: false, move: arrives }
  expect(fates(coming)).toMatchObject([{ phase: 'Pending', status: { state: 'Arriving' } }])
  await clock.advance(5_000)
  expect(fates(coming)).toMatchObject([{ status: { state: 'Running', startedAt: 5_000 } }])
  expect(fates({})).toMatchObject([{ status: { state: 'Running', startedAt: 5_000 } }])

  const leaves = { move: { role: 'Leaves', peer: n2, id: 'move-1' } }
  expect(fates(leaves)).toMatchObject([{ status: { state: 'Migrating', startedAt: 5_000 } }])
})
