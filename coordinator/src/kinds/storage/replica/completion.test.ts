import type { Volume } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { isComplete } from './completion.ts'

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

it.each([
  ['is incomplete while its source still resyncs it', 'client', 'SyncSource', 'Ready', false],
  ['is complete once its source has confirmed the sync', 'client', 'Established', 'Ready', true],
  ['does not wait for an offline source', 'client', 'SyncSource', 'Unknown', true],
  ['needs no confirmation if the writer has a replica', 'source', 'SyncSource', 'Ready', true],
])('a Ready replica %s', (_, writer, replication, sourcePhase, expected) => {
  const replica = (node: string, phase: string, peer: object) => ({
    node,
    phase,
    role: 'Diskful',
    sizeBytes: 1024,
    replication: { peers: [{ connection: 'Connected', disk: 'UpToDate', ...peer }] },
  })

  const replicas = [
    replica('source', sourcePhase, { node: 'target', replication }),
    replica('target', 'Ready', { node: 'source', replication: 'Established' }),
  ]

  const status = { actualSizeBytes: 1024, attachments: [{ node: writer }], replicas }
  const volume = { spec: { sizeBytes: 1024 }, status } as unknown as Volume
  expect(isComplete(volume, volume.status.replicas[1]!)).toBe(expected)
})
