import { OPERATION_KINDS } from '@keelson/shared/model'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { VM_HOLDS } from '../../../coordinator/src/kinds/index.ts'
import type { TestCluster } from '../cluster.ts'
import { explore, REQUESTS } from './explore.ts'
import { SITUATIONS } from './situations.ts'
import { startWorld } from './world.ts'

const SEEDS = Array.from(
  { length: Number(process.env.SEEDS ?? 1) },
  (_, index) => Number(process.env.SEED ?? 1) + index,
)

it('the tested situations cover every kind of operation and every kind of hold (lock) on a VM', () => {
  expect(Object.keys(REQUESTS)).toEqual(expect.arrayContaining([...OPERATION_KINDS]))
  expect([...SITUATIONS.keys()]).toEqual(
    expect.arrayContaining(VM_HOLDS.map((kind) => `hold ${kind}`)),
  )
})

describe.each(SEEDS)('seed %i', (seed) => {
  let world: TestCluster
  beforeAll(async () => {
    world = await startWorld(seed)
  })
  afterAll(() => world?.[Symbol.asyncDispose]())

  it.each([...SITUATIONS.keys()])(
    'overlapping requests break no quota or rule and lose no data during %s',
    async (name) => {
      const accepted = await explore(world, name, seed)

      // Requests that are all refused would prove nothing.
      expect(accepted.length).toBeGreaterThan(Object.keys(REQUESTS).length / 2)
    },
  )
})
