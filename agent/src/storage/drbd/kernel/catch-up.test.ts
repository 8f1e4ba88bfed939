import { expect, it } from 'vitest'
import { catchUp } from './catch-up.ts'
import type { KernelResource } from './state.ts'

const inRole = (role: string) => ({ role, suspended: [], peers: [] }) as unknown as KernelResource

/** A kernel that is Secondary, and whose events say so only after `lateWaits` waits. */
function laggingWatch(lateWaits: number) {
  let waits = 0
  return {
    read: async () => inRole('Secondary'),
    find: () => inRole(waits > lateWaits ? 'Secondary' : 'Primary'),
    async until(isTrue: () => boolean) {
      waits++
      return isTrue()
    },
  }
}

it('waits until the events show what the kernel has', async () => {
  const watch = laggingWatch(3)
  await catchUp(watch, 'data')
  expect(watch.find().role).toBe('Secondary')
})

it('fails if the events never do', async () => {
  await expect(catchUp(laggingWatch(100), 'data')).rejects.toMatchObject({ code: 'UNAVAILABLE' })
})
