/** A tenant gets the data of an administrator's image only while that is shared. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'
import { patchSpec, vm } from './examples.ts'

const SIZE = { sizeBytes: 2 ** 20, replicas: 2 }
const FROM_URL = { url: 'https://images.invalid/os', sha256: 'a'.repeat(64) }
const FROM_IMAGE = { ...SIZE, image: 'os' }
const NEW_VM = vm('new', { disks: [{ name: 'root', newVolume: { spec: FROM_IMAGE } }] })
const CD_ROM = { name: 'cd', readOnly: true, bus: 'DISK_BUS_SATA', newVolume: { spec: FROM_IMAGE } }

/** Every way in which a tenant's request can name an image. */
const USES: readonly (readonly [method: string, request: object])[] = [
  ['GetImage', { name: 'os' }],
  ['CreateVolume', { name: 'new', spec: FROM_IMAGE }],
  ['BatchCreateVolumes', { requests: [{ name: 'new', spec: FROM_IMAGE }] }],
  ['CreateVirtualMachine', NEW_VM],
  ['CreateVirtualMachine', vm('new', { disks: [CD_ROM] })],
  ['BatchCreateVirtualMachines', { requests: [NEW_VM] }],
  ['ReinstallVirtualMachine', { name: 'web', image: 'os' }],
  ['RescueVirtualMachine', { name: 'web', image: 'os' }],
]

let cluster: TestCluster

beforeEach(async () => {
  cluster = await startCluster({ capabilities: ['volumeExport'] })
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  await cluster.call('CreateVolume', { name: 'data', spec: SIZE })
})
afterEach(() => cluster[Symbol.asyncDispose]())

async function createImage(spec: object, name: string = 'os'): Promise<void> {
  await cluster.call('CreateImage', { name, spec })
  await cluster.wait(2)
}

function setPrivate(isPrivate: boolean, name: string = 'os', tenant?: string): Promise<object> {
  const request = { name, updateMask: 'private', specPatch: { private: isPrivate } }
  return cluster.call('UpdateImage', request, tenant)
}

async function imagesOfShop(): Promise<string[]> {
  const list = await cluster.call('ListImages', {}, 'shop')
  return (list as { images: { meta: { name: string } }[] }).images.map(({ meta }) => meta.name)
}

/** The refusal of a tenant's request, or of the item of its batch; empty if there is none. */
async function refusalOf(method: string, request: object): Promise<string> {
  try {
    const response = await cluster.call(method, request, 'shop')
    return (response as { results?: { message: string }[] }).results?.[0]?.message ?? ''
  } catch (error) {
    return String(error)
  }
}

it.each([
  [FROM_URL, []],
  [{ volume: 'data' }, []],
  [{ catalog: 'debian-13' }, ['os']],
  [{ ...FROM_URL, private: false }, ['os']],
  [{ volume: 'data', private: false }, ['os']],
  [{ catalog: 'debian-13', private: true }, []],
])("of an administrator's image %j, a tenant sees %j", async (spec, names) => {
  await createImage(spec)
  await cluster.failOver()
  expect(await imagesOfShop()).toEqual(names)
})

it.each(USES)("a tenant's %s %j works only while the image is shared", async (method, request) => {
  const disks = [{ name: 'root', newVolume: { spec: SIZE } }]
  await cluster.call('CreateVirtualMachine', vm('web', { disks }), 'shop')
  await createImage(FROM_URL)
  expect(await refusalOf(method, request)).toContain('image "os" does not exist')

  await setPrivate(false)
  await setPrivate(true)
  expect(await refusalOf(method, request)).toContain('image "os" does not exist')

  await setPrivate(false)
  expect(await refusalOf(method, request)).toBe('')
})

it("a tenant cannot read a private image's cached copy, or add a disk from it to a VM", async () => {
  await createImage(FROM_URL)
  await cluster.call('CreateVolume', { name: 'own', spec: FROM_IMAGE })
  await cluster.call('CreateVirtualMachine', vm('web'), 'shop')
  await cluster.wait(5)

  const { volume } = cluster.state.table('image').get('os')!.status.copies[0]!
  const withDisk = (disk: object): object => ({
    name: 'web',
    updateMask: 'disks',
    specPatch: { disks: [{ name: 'cd', readOnly: true, ...disk }] },
  })

  const attempts = [
    ['CloneVolume', { volume, name: 'new' }],
    ['CreateSnapshot', { volume, name: 'new' }],
    ['CreateBackup', { volume, name: 'new' }],
    ['CreateImage', { name: 'new', spec: { volume } }],
    ['UpdateVirtualMachine', withDisk({ volume })],
  ] as const

  for (const [method, request] of attempts) {
    expect(await refusalOf(method, request), method).toContain('does not exist')
  }

  expect(await refusalOf('UpdateVirtualMachine', withDisk(CD_ROM))).toContain(
    'requests a new volume',
  )
})

it("neither a tenant nor the administrator can share a tenant's data", async () => {
  await cluster.call('CreateVolume', { name: 'cart', spec: SIZE }, 'shop')
  const shared = createImage({ volume: 'shop/cart', private: false })
  await expect(shared).rejects.toThrow('would be shared with all tenants')

  await createImage({ volume: 'shop/cart' })
  await expect(setPrivate(false)).rejects.toThrow('would be shared with all tenants')
  await expect(setPrivate(false, 'os', 'shop')).rejects.toThrow('does not exist')

  await cluster.call('CreateImage', { name: 'own', spec: { catalog: 'debian-13' } }, 'shop')
  await expect(setPrivate(false, 'own', 'shop')).rejects.toThrow('cannot be shared')
})

describe('an image of a release that shared by default', () => {
  async function findings(): Promise<object[]> {
    return (await cluster.findings()).filter(({ reason }) => reason === 'ImageSharedByDefault')
  }

  beforeEach(async () => {
    for (const name of ['os', 'public']) await createImage(FROM_URL, name)
    await createImage({ catalog: 'debian-13' }, 'debian')

    const records = await cluster.records()
    const keyOf = (name: string) => [...records.keys()].find((key) => key.endsWith(`/${name}`))!
    patchSpec(records, keyOf('os'), { private: undefined, url: '' })
    patchSpec(records, keyOf('public'), { private: undefined })
    await cluster.restart(records)
    await cluster.connect()
  })

  it('stays shared, also when its spec is sent back', async () => {
    const spec = { sha256: FROM_URL.sha256.toUpperCase() }
    const checked = await cluster.call('CheckSpec', { kind: 'image', name: 'os', spec })
    await cluster.call('UpdateImage', { name: 'os', spec })

    expect(checked).toEqual({ spec: { sha256: FROM_URL.sha256 } })
    expect(await imagesOfShop()).toEqual(['debian', 'os', 'public'])
  })

  it.each([true, false])('is a finding until private is set to %s', async (isPrivate) => {
    expect(await findings()).toMatchObject([
      { subjects: ['image/os'], command: 'keelson image update os --private' },
    ])

    await setPrivate(isPrivate)
    expect(await findings()).toEqual([])
    expect((await imagesOfShop()).includes('os')).toBe(!isPrivate)
  })
})
