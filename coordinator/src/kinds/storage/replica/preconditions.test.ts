import type { Volume } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { isComplete } from './preconditions.ts'

it('if a volume has no known actual size during a resize, only its largest replica counts as complete', () => {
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
