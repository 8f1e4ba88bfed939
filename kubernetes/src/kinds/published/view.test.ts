import { Volume, VolumePhase } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { volumes } from '../volume/index.ts'
import { buildPublishedObject, formatQuantity } from './view.ts'

it.each([
  [0n, '0'],
  [512n, '512'],
  [10n * 2n ** 30n, '10Gi'],
  [3n * 2n ** 39n, '1.5Ti'],
])('formats %i bytes as the Kubernetes quantity "%s"', (bytes, text) => {
  expect(formatQuantity(bytes)).toBe(text)
})

it('publishes a Keelson volume as a Kubernetes object with the same labels, and omits empty status fields', () => {
  const labels = { 'csi.keelson.io/claim-name': 'data', 'csi.keelson.io/claim-namespace': 'acme' }
  const volume = Volume.fromPartial({
    meta: { name: 'pvc-1', labels },
    spec: { sizeBytes: 2n ** 30n },
    status: { phase: VolumePhase.VOLUME_PHASE_PENDING },
  })

  const { metadata, status } = buildPublishedObject(volumes, 'pvc-1', volume)
  expect(metadata.labels).toMatchObject(labels)
  expect(status).toEqual({ claim: 'acme/data', phase: 'Pending', size: '1Gi' })
})
