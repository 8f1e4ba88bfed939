import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createGracePeriod } from './grace-period.ts'
import { observeBridges } from './plan-bridge.ts'
import { linkRow, portRow } from './rows-fixture.ts'

/** A bridge with a bond whose links have something at the other end, or not. */
function seen(hasCarrier: boolean) {
  const ports = [
    portRow('bond0', [linkRow('eth1', { hasCarrier }), linkRow('eth2', { hasCarrier })]),
  ]

  return observeBridges([{ row: 'r', name: 'br-lan', datapathType: 'system', uid: 'u1', ports }])
}

it('a bond is reported as failed only after it has had no carrier for a full minute without interruption', async () => {
  const clock = createFakeClock({ now: 0 })
  const settle = createGracePeriod(clock)
  const phase = (hasCarrier: boolean) => settle(seen(hasCarrier)).get('u1')?.finding?.phase
  for (let round = 0; round < 2; round++) {
    expect(phase(false)).toBe('Pending')
    await clock.advance(59_999)
    expect(phase(false)).toBe('Pending')
    await clock.advance(1)
    expect(phase(false)).toBe('Failed')
    expect(phase(true)).toBeUndefined()
  }
})
