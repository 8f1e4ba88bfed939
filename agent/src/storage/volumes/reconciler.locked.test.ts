import { KeelsonError } from '@keelson/shared/errors'
import { expect, it } from 'vitest'
import { desiredPool, desiredReplica, desiredSnapshot, desiredState } from './fixture.ts'
import { createTestReconciler, HOUR_MS } from './reconciler-fixture.ts'

it('keeps trying to unlock a locked encrypted pool, without reporting its contents as Failed', async () => {
  const encrypted = { path: '/srv/p1', disks: ['/dev/sdb'], encryption: { tpm: true, tang: [] } }
  const first = createTestReconciler(
    desiredState({
      pools: [desiredPool('p1', { path: '', encrypted })],
      replicas: [desiredReplica('v1')],
      snapshots: [desiredSnapshot('s1')],
    }),
  )

  await first.clock.advance(1_000)
  await first.reconciler.stop()
  expect([...first.disk.pools.keys()]).toEqual(['/srv/p1'])

  let isTangUp = false
  let isLocked = true
  const rebooted = createTestReconciler(undefined, {
    disk: first.disk,
    ledger: first.ledger,
    before({ method }) {
      if (method === 'preparePool' && isTangUp) isLocked = false
      if (isLocked) throw new KeelsonError('UNAVAILABLE', 'it is locked', { reason: 'locked' })
    },
  })

  const phases = () =>
    [rebooted.pool(), rebooted.replica('v1'), rebooted.snapshot('s1')].map((item) => item?.phase)

  await rebooted.clock.advance(HOUR_MS)
  expect(phases()).toEqual(['Pending', 'Pending', 'Pending'])
  expect(rebooted.pool()).toMatchObject({ locked: true, message: 'it is locked' })

  isTangUp = true
  await rebooted.clock.advance(120_000)
  expect(phases()).toEqual(['Ready', 'Ready', 'Ready'])
  expect(rebooted.pool()?.locked).toBeUndefined()
  await rebooted.reconciler.stop()
})
