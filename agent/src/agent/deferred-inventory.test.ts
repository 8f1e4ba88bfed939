import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { deferInventory } from './deferred-inventory.ts'
import type { InventorySource } from './inventory-source.ts'

it.each([
  { idleAt: 0, stopAt: 60_000, expected: [0] },
  { idleAt: 4_000, stopAt: 60_000, expected: [4_000] },
  { idleAt: 50_000, stopAt: 60_000, expected: [30_000] },
  { idleAt: 4_000, stopAt: 1_000, expected: [] },
])(
  'the hardware scan waits up to 30 s for idle storage, unless stopped: starts at $expected ms if idle at $idleAt ms',
  async ({ expected, idleAt, stopAt }) => {
    const clock = createFakeClock({ now: 0 })
    const starts: number[] = []

    const start = (): InventorySource => {
      starts.push(clock.now())
      return { current: () => undefined, readings: () => undefined, stop: async () => undefined }
    }

    const inventory = deferInventory(start, () => clock.now() >= idleAt, clock)
    await clock.advance(stopAt)
    await inventory.stop()
    await clock.advance(60_000)
    expect(starts).toEqual(expected)
  },
)
