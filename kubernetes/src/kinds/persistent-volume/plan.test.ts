import { Volume } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import type { Claim, PersistentVolume } from './objects.ts'
import { labelChange, planMissingPersistentVolume } from './plan.ts'

const LABELS = {
  'csi.keelson.io/claim-namespace': 'acme',
  'csi.keelson.io/claim-name': 'data',
  'csi.keelson.io/storage-class': 'local',
  'csi.keelson.io/volume-mode': 'Filesystem',
  'csi.keelson.io/filesystem': 'xfs',
}

const CREATED = Date.UTC(2026, 0, 1)
const volume = (labels: Record<string, string> = LABELS, name = 'pvc-1') =>
  Volume.fromPartial({
    meta: { name, labels, createdAt: new Date(CREATED) },
    spec: { sizeBytes: 2n ** 30n },
    status: { replicas: [{ node: 'n1' }] },
  })

const object: PersistentVolume = {
  metadata: { name: 'pvc-1' },
  spec: {
    claimRef: { namespace: 'acme', name: 'data' },
    csi: { driver: 'csi.keelson.io', volumeHandle: 'pvc-1', fsType: 'xfs' },
    storageClassName: 'local',
    volumeMode: 'Filesystem',
  },
}

const claim = (uid: string, volumeName?: string): Claim => ({
  metadata: { name: 'data', namespace: 'acme', uid },
  spec: volumeName ? { volumeName } : {},
})

it('labels a volume with the details of its PersistentVolume', () => {
  expect(labelChange(volume({ tier: 'gold' }), object)).toEqual({
    setLabels: LABELS,
    removeLabels: [],
  })
  expect(labelChange(volume(), object)).toBeUndefined()
  const long = { ...object.spec, claimRef: { namespace: 'acme', name: 'x'.repeat(200) } }
  expect(labelChange(volume(), { ...object, spec: long })).toBeUndefined()
})

it("removes a volume's claim labels when its PersistentVolume is deleted", () => {
  const metadata = { ...object.metadata, deletionTimestamp: '2026-01-01T00:00:00Z' }
  expect(labelChange(volume(), { ...object, metadata })?.removeLabels).toEqual([
    'csi.keelson.io/claim-namespace',
    'csi.keelson.io/claim-name',
  ])
})

it('recreates a lost PersistentVolume, reserved for its former claim', () => {
  const lost = planMissingPersistentVolume(
    volume(),
    claim('1', 'pvc-1'),
    CREATED,
  ) as PersistentVolume

  expect(lost.spec).toMatchObject({
    capacity: { storage: '1048576Ki' },
    persistentVolumeReclaimPolicy: 'Retain',
    claimRef: { namespace: 'acme', name: 'data', uid: '1' },
    storageClassName: 'local',
    csi: { volumeHandle: 'pvc-1', fsType: 'xfs' },
  })
  expect(JSON.stringify(lost.spec.nodeAffinity)).toContain('"values":["n1"]')

  // A claim that is recreated under the old name gets its data back.
  const forNewClaim = planMissingPersistentVolume(volume(), claim('2'), CREATED) as PersistentVolume
  expect(forNewClaim.spec.claimRef).toEqual({ namespace: 'acme', name: 'data' })
})

it.each([
  ['a provisioner is at work', volume(), claim('1'), 0, 120_000],
  ['the claim is gone but the volume is new', volume(), undefined, 20_000, 100_000],
  ['the volume never had a claim', volume({}), undefined, 1e9, undefined],
])(
  "does not recreate a volume's missing PersistentVolume if %s",
  (_, one, its, afterMs, expected) => {
    expect(planMissingPersistentVolume(one, its, CREATED + afterMs)).toBe(expected)
  },
)
