import { Volume } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { findVolumeMismatches } from './compare.ts'
import type { PersistentVolume } from './objects.ts'

const labels = { 'csi.keelson.io/claim-namespace': 'acme', 'csi.keelson.io/claim-name': 'data' }
const volumes = new Map(
  [
    { name: 'a', labels },
    { name: 'b', labels },
    { name: 'c', labels: {} },
  ].map((meta) => [meta.name, Volume.fromPartial({ meta })]),
)

const object = (name: string, volumeHandle: string, driver = 'csi.keelson.io') =>
  [name, { metadata: { name }, spec: { csi: { driver, volumeHandle } } }] as const

it('reports PersistentVolumes without a Keelson volume, and Keelson volumes with no or several PersistentVolumes', () => {
  const objects = new Map<string, PersistentVolume>([
    object('pv-a', 'a'),
    object('pv-a2', 'a'),
    object('pv-x', 'x'),
    object('other', 'y', 'z'),
  ])

  expect(
    findVolumeMismatches(volumes, objects).map((one) => `${one.subject}: ${one.message}`),
  ).toEqual([
    'persistentvolume/pv-a2: volume "a" is also used by pv-a',
    'persistentvolume/pv-x: Keelson has no volume "x"',
    'volume/b: Kubernetes has no PersistentVolume for this volume of claim acme/data',
  ])
})
