import { Volume } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import type { ClaimLookup } from '../persistent-volume/index.ts'
import type { VmDisk } from './definition.ts'
import { resolveDiskSource } from './source.ts'
import { classToVolumeSettings, findClass } from './storage-class.ts'
import { buildVolumeRequest } from './volume.ts'

const claim = (volumeName: string) => ({ metadata: { name: 'x' }, spec: { volumeName } })
const object = (driver: string, volumeHandle: string) => ({
  metadata: { name: volumeHandle },
  spec: { csi: { driver, volumeHandle } },
})

const volume = Volume.fromPartial({ meta: { name: 'golden' } })
const known: ClaimLookup = {
  claims: new Map([
    ['cozy-public/vm-image-ubuntu', claim('golden')],
    ['cozy-public/vm-default-images-debian-13', claim('foreign')],
    ['tenant-shop/vm-disk-root', claim('golden')],
  ]),
  persistentVolumes: new Map([
    ['golden', object('csi.keelson.io', 'golden')],
    ['foreign', object('linstor.csi.linbit.com', 'foreign')],
  ]),
  volumes: new Map([['golden', volume]]),
}

const disk = (source?: VmDisk['spec']['source']): VmDisk => ({
  metadata: { name: 'new', namespace: 'tenant-shop' },
  spec: { ...(source && { source }), storage: '5Gi', storageClass: 'replicated' },
})

it.each([
  ['nothing', undefined, { as: 'Blank' }],
  ['a URL', { http: { url: 'https://x' } }, { as: 'Fill', with: { http: { url: 'https://x' } } }],
  ['an upload', { upload: {} }, { as: 'Fill', with: { upload: {} } }],
  ['an image', { image: { name: 'ubuntu' } }, { as: 'Copy', volume }],
  ['a disk', { disk: { name: 'root' } }, { as: 'Copy', volume, claim: 'tenant-shop/vm-disk-root' }],
  [
    'an image in other storage',
    { image: { name: 'debian-13' } },
    {
      as: 'Fill',
      with: { pvc: { namespace: 'cozy-public', name: 'vm-default-images-debian-13' } },
    },
  ],
  ['a disk that does not exist yet', { disk: { name: 'later' } }, { as: 'Missing' }],
] as const)('resolves the source of a disk created from %s', (_, source, expected) => {
  expect(resolveDiskSource(disk(source), known)).toMatchObject(expected)
})

it.each([
  ['Copy', 'tenant-shop', 'old', { name: 'shop--old', tenant: 'shop' }],
  ['Copy', 'default', 'old', { name: 'old', labels: { 'keelson.io/namespace': 'default' } }],
  ['Missing', 'default', 'old', { name: 'old' }],
  ['Missing', 'tenant-shop', 'old', { name: 'old' }],
  ['Missing', 'tenant-shop', 'bank--old', { name: 'bank--old', tenant: 'bank' }],
  ['Missing', 'tenant-shop', 'golden', { name: 'golden', tenant: 'shop' }],
])(
  'a VMDisk may copy only unclaimed volumes that belong to its namespace (result: %s, namespace: %s, volume: %s)',
  (expected, namespace, name, meta) => {
    const volumes = new Map([[meta.name, Volume.fromPartial({ meta })]])
    const wanted = { ...disk({ volume: { name } }), metadata: { name: 'new', namespace } }
    expect(resolveDiskSource(wanted, { ...known, volumes }).as).toBe(expected)
  },
)

it('lists the available images when an image is unknown', () => {
  const message = 'there is no image "unbuntu": there are debian-13, ubuntu'
  expect(resolveDiskSource(disk({ image: { name: 'unbuntu' } }), known)).toEqual({
    as: 'Missing',
    message,
  })
})

it('builds the volume request from the StorageClass, and refuses a class that is unknown or has another provisioner', () => {
  const classOf = (name: string, provisioner: string, annotations = {}) =>
    [name, { metadata: { name, annotations }, provisioner, parameters: { replicas: '2' } }] as const

  const classes = new Map([
    classOf('replicated', 'csi.keelson.io'),
    classOf('other', 'other', { 'storageclass.kubernetes.io/is-default-class': 'true' }),
  ])

  const found = findClass('replicated', classes)
  expect(found).toBe(classes.get('replicated'))
  expect(buildVolumeRequest(disk(), classes.get('replicated')!)).toMatchObject({
    spec: { replicas: 2, storageClass: '', pool: '', sizeBytes: 5n * 2n ** 30n },
  })
  expect(findClass('gold', classes)).toBe(
    `there is no StorageClass "gold"; Keelson's classes are replicated`,
  )
  expect(findClass('', classes)).toMatch(
    /StorageClass "other" is provisioned by other, not by Keelson/,
  )
  expect(classToVolumeSettings({ metadata: { name: 'x' }, provisioner: 'x' })).toMatchObject({
    replicas: 0,
  })
})
