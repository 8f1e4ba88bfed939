import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import type { ClusterView } from '../reconcile/index.ts'
import type { VmPlanInput } from './plan-context.ts'
import { planWait } from './plan-fencing.ts'
import { createRunPermissions, type RunCandidate } from './run-permission.ts'

/** Why the start waits, some time after a promotion that followed the failover by `lagMs`. */
function takeOver(needsQuorum: boolean, lagMs: number) {
  const wanted = { disks: [{ volume: 'root' }], takeover: { at: 0, delayMs: 30_000 } }
  const vms = new Map([['web', { desired: { spec: wanted }, item: {} } as unknown as RunCandidate]])
  const access = { peerVerdict: 'Given', isUsable: true, isReplicated: true, needsQuorum }
  const cluster = {
    isCoordinatorConnected: () => true,
    standings: () => new Map([['root', access]]),
  } as unknown as ClusterView

  const permissions = createRunPermissions(vms, cluster, createFakeClock({ now: lagMs }))
  permissions.refresh()

  return (laterMs: number) => {
    const input = { now: lagMs + laterMs, wanted, record: {}, permission: permissions.of('web') }
    return planWait(input as unknown as VmPlanInput)?.message
  }
}

describe.each([
  ['with quorum', true],
  ['as the sole copy', false],
])('a node that takes a VM over %s', (_, needsQuorum) => {
  it('starts it at once after a prompt promotion', () => {
    expect(takeOver(needsQuorum, 1_000)(0)).toBeUndefined()
  })

  it('gives the old node time to self-fence after a late promotion', () => {
    const whyWaiting = takeOver(needsQuorum, 120_000)
    expect(whyWaiting(29_999)).toContain('self-fence')
    expect(whyWaiting(30_000)).toBeUndefined()
  })
})
