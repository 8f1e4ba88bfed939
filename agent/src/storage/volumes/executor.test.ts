import { setImmediate as settle } from 'node:timers/promises'
import { seededRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it, vi } from 'vitest'
import { createExecutor } from './executor.ts'
import type { Step } from './step.ts'

const STEP: Step = { type: 'DemoteResource', item: 'replica/a', uid: 'a', reason: 'is primary' }

it('delays a step that had no effect, but not one that is needed again', async () => {
  const perform = vi.fn()
  const executor = createExecutor({
    clock: createFakeClock(),
    rng: seededRng(1),
    perform,
    onProgress: vi.fn(),
    onSettled: vi.fn(),
  })

  async function countRunsAfter(...offer: Parameters<typeof executor.offer>) {
    executor.offer(...offer)
    await settle()
    return perform.mock.calls.length
  }

  expect(await countRunsAfter([STEP])).toBe(1)
  expect(await countRunsAfter([STEP])).toBe(1)

  // An item that waits for a scan has no step yet.
  await countRunsAfter([], new Set([STEP.item]))
  expect(await countRunsAfter([STEP])).toBe(1)

  await countRunsAfter([])
  expect(await countRunsAfter([STEP])).toBe(2)
})
