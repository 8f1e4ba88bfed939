import { expect, it } from 'vitest'
import type { ImportFlags } from '../spec.ts'
import { estimateImport } from './estimate.ts'
import type { ImportPlan } from './plan.ts'

const reader = { sizeBytes: 16e9, transferBytes: async () => 7e9 }
const plan = { readers: new Map([['root', reader]]) } as unknown as ImportPlan

it.for([
  [100e6, 560_000],
  [undefined, 100_000],
  [10e9, 100_000],
])('takes the slower of the link, at %s bit/s, and the relay', async ([linkSpeed, downtimeMs]) => {
  const flags = { linkSpeed, readTwice: false } as ImportFlags
  expect(await estimateImport(plan, flags)).toMatchObject({ downtimeMs })
})
