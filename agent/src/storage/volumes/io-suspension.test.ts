import type { DesiredHold } from '@keelson/shared/model'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { createIoSuspender } from './io-suspension.ts'

const hold: DesiredHold = { uid: 'm1', volumeUids: ['v1'], leaseMs: 10_000, intent: 'Present' }
const release: DesiredHold = { ...hold, intent: 'Absent' }

/** A fake driver whose suspensions count as timed out when `expired` is set. */
function setup(inherited: DesiredHold[] = []) {
  const clock = createFakeClock({ now: 0 })
  const log: string[] = []
  const lease = { expired: false }
  const holder = createIoSuspender({
    clock,
    inherited,
    onChange: () => undefined,
    replication: {
      async suspend(uids, leaseMs) {
        log.push(`hold ${uids} for ${leaseMs} ms`)
        return {
          async resume() {
            log.push('go on')
            return !lease.expired
          },
        }
      },
    },
  })

  return { clock, holder, lease, log }
}

describe('I/O suspension', () => {
  it('suspends writes once when the desired state requests it, and resumes them once when it requests the release', async () => {
    const { clock, holder, log } = setup()
    holder.offer([hold])
    holder.offer([hold])
    await clock.advance(1)
    expect(holder.observed()).toMatchObject([{ uid: 'm1', phase: 'Ready' }])
    await clock.advance(199)
    holder.offer([release])
    holder.offer([release])
    await clock.advance(1)
    expect(holder.observed()).toEqual([
      { uid: 'm1', phase: 'Absent', message: '', heldMs: 200, confirmed: true },
    ])
    expect(log).toEqual(['hold v1 for 10000 ms', 'go on'])
    holder.offer([])
    expect(holder.observed()).toEqual([])
  })

  it('reports a failure if the suspension timed out before its release was requested', async () => {
    const { clock, holder, lease } = setup()
    holder.offer([hold])
    await clock.advance(1)
    lease.expired = true
    holder.offer([release])
    await clock.advance(1)
    expect(holder.observed()).toMatchObject([{ phase: 'Failed' }])
  })

  it('resumes writes when the suspension is dropped from the desired state, and when the agent stops', async () => {
    const { clock, holder, log } = setup()
    holder.offer([hold])
    await clock.advance(1)
    holder.offer([])
    await clock.advance(1)
    expect(log).toContain('go on')
    holder.offer([{ ...hold, uid: 'm2' }])
    await holder.stop()
    expect(log.filter((line) => line === 'go on')).toHaveLength(2)
  })

  it('fails a suspension that an agent restart interrupted, instead of repeating it', () => {
    const { holder, log } = setup([hold])
    holder.offer([hold])
    expect(holder.observed()).toMatchObject([{ phase: 'Failed' }])
    expect(log).toEqual([])
  })

  it('reports Failed when asked to release a suspension that this agent process did not start', () => {
    const { holder, log } = setup()
    holder.offer([release])
    expect(holder.observed()).toMatchObject([{ phase: 'Failed' }])
    expect(log).toEqual([])
  })
})
