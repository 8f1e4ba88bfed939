import { setImmediate } from 'node:timers/promises'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createTimeSlicer } from './time-slicing.ts'

it('a long-running loop yields to the event loop when its time slice is used up', async () => {
  let elapsedMs = 0
  const turns = createTimeSlicer({ ...createFakeClock(), elapsed: () => elapsedMs })
  const order: string[] = []
  void setImmediate().then(() => order.push('other'))

  for (let work = 0; work < 8; work++) {
    await turns()
    order.push(`${work}`)
    elapsedMs++
  }

  expect(order.slice(0, 5)).toEqual(['0', '1', '2', 'other', '3'])
})
