import type { Volume } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { isComplete } from './preconditions.ts'

it('during a resize, a replica counts as complete at the size of the largest replica if one replica has never reported a size', () => {
  const replicas = [0, 1024, 512].map((sizeBytes) => ({
    role: 'Diskful',
    phase: 'Ready',
    sizeBytes,
  }))

  const volume = {
    spec: { sizeBytes: 2048 },
    status: { actualSizeBytes: 0, replicas },
  } as unknown as Volume

  expect(volume.status.replicas.map((one) => isComplete(volume, one))).toEqual([false, true, false])
})
