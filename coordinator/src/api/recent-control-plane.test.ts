import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createClusterState } from '../state/index.ts'
import { recentControlPlane } from './control-plane.ts'
import type { Term } from './term.ts'

it('shows an etcd member that has failed during a pause in the first answer after it', async () => {
  const clock = createFakeClock()
  let isDown = false
  const store = { status: async () => ({ voters: [{ endpoint: 'e1', hosts: ['n1'], isDown }] }) }
  const term = { clock, store, pipeline: { state: createClusterState() } } as unknown as Term
  expect((await recentControlPlane(term)).voters).toMatchObject([{ isDown: false }])

  isDown = true
  await clock.advance(3_600_000)
  expect((await recentControlPlane(term)).voters).toMatchObject([{ isDown: true }])
})
