import { createHash } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { afterEach, beforeEach, expect, it } from 'vitest'
import {
  convergedReport,
  createStamps,
  replicatingHello,
  stampedCommand,
} from '../../testing/index.ts'
import { type Cluster, startCluster, type TestCaller } from './fixture.ts'

const MIB = 2 ** 20
const SHOP = { tenant: 'shop' }
const BANK = { tenant: 'bank' }
const FILE = Buffer.alloc(1024, 'disk')
const sha256 = createHash('sha256').update(FILE).digest('hex')

let cluster: Cluster
const stamps = createStamps()

async function connectAgents(itemKinds: readonly string[]): Promise<void> {
  const { state, term } = cluster
  for (const node of state.nodes.sortedIds()) {
    const hello = { ...replicatingHello(node, 0), itemKinds }
    await term.pipeline.submit(
      stampedCommand({ state, ...stamps }, 'RecordHello', node, { hello, address: '' }),
    )
  }
}

beforeEach(async () => {
  cluster = await startCluster()
  await connectAgents(['image'])

  for (const name of ['shop', 'bank']) {
    await cluster.ask('CreateTenant', { name, spec: { quota: { storageBytes: 64 * MIB } } })
  }
})
afterEach(() => rm(cluster.uploadDirectory, { recursive: true, force: true }))

function upload(asker: TestCaller, fields: object = {}): Promise<object> {
  const whole = { sha256, sizeBytes: FILE.length, data: FILE.toString('base64') }
  return cluster.ask('UploadImageFile', { ...whole, ...fields }, asker)
}

const create = (asker: TestCaller, name = 'os') =>
  cluster.ask('CreateImage', { name, spec: { sha256 } }, asker)

const createVolume = (asker: TestCaller, image: string, tenant = '') =>
  cluster.ask('CreateVolume', { name: 'root', tenant, spec: { sizeBytes: 16 * MIB, image } }, asker)

/** Each node reports this virtual size for all images that it verifies. */
async function verify(sizeBytes: number): Promise<void> {
  const { state, term } = cluster
  for (const node of state.nodes.sortedIds()) {
    const items = [...state.table('image').values()]
      .filter(({ status }) => status.node === node)
      .map(({ meta: { uid } }) => ({
        kind: 'image',
        uid,
        phase: 'Ready' as const,
        message: '',
        status: { sizeBytes, format: 'raw' },
      }))

    const observed = { ...convergedReport(state, node), items }
    await term.pipeline.submit(
      stampedCommand({ state, ...stamps }, 'RecordObserved', node, { node, observed }),
    )
  }
}

it('a tenant uploads an image without a checksum, and only that tenant can use it', async () => {
  const { ask, state } = cluster
  expect(await upload(SHOP, { sha256: '', uploadId: '1'.repeat(32) })).toEqual({
    receivedBytes: '1024',
    sha256,
  })
  expect(await create(SHOP)).not.toHaveProperty('image.status.node')
  await verify(16 * MIB)
  await createVolume(SHOP, 'os')
  expect(state.volumes.get('shop/root')?.spec.image).toBe('shop/os')
  expect(state.tenancy.load('shop', 'storageBytes')).toBe(32 * MIB)
  expect(await ask('ListImages', {}, BANK)).not.toHaveProperty('images')

  for (const name of ['os', 'shop/os', 'shop--os']) {
    await expect(createVolume(BANK, name)).rejects.toMatchObject({ code: 'NOT_FOUND' })
    await expect(ask('DeleteImage', { name }, BANK)).rejects.toMatchObject({ code: 'NOT_FOUND' })
  }

  await expect(createVolume({}, 'shop/os', 'bank')).rejects.toThrow('belongs to tenant "shop"')
})

it.each([SHOP, {}])(
  'knowing the checksum of an image file uploaded by %j does not let another tenant detect or use that file',
  async (owner) => {
    await upload(owner)
    await create(owner, 'secret')
    expect(await upload(BANK, { data: '' })).toEqual({})
    await expect(create(BANK)).rejects.toThrow('no file with that sha256 was uploaded')
    await expect(upload(BANK, SHOP)).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
    await upload(BANK)
    await create(BANK)
    await cluster.ask('DeleteImage', { name: 'os' }, BANK)
    expect(await upload(BANK, { data: '' })).toEqual({})
    expect(await upload(owner, { data: '' })).toMatchObject({ sha256 })
  },
)

it('a new tenant does not inherit the uploads of a deleted one with the same name', async () => {
  await upload(BANK)
  await cluster.ask('DeleteTenant', { name: 'bank' })
  await cluster.ask('CreateTenant', { name: 'bank', spec: { quota: {} } })
  await expect(create(BANK)).rejects.toThrow('no file with that sha256 was uploaded')
})

it("tenants can neither see nor use the administrator's upload", async () => {
  await upload({})
  await cluster.ask('CreateImage', { name: 'os', spec: { sha256 } })
  await verify(16 * MIB)
  expect(await cluster.ask('ListImages', {}, SHOP)).not.toHaveProperty('images')

  for (const name of ['os', '/os']) {
    await expect(createVolume(SHOP, name)).rejects.toMatchObject({ code: 'NOT_FOUND' })
  }
})

it('a tenant can use a shared image but not change or delete it', async () => {
  await upload({})
  await cluster.ask('CreateImage', { name: 'os', spec: { sha256, private: false } })
  await verify(16 * MIB)
  await expect(cluster.ask('DeleteImage', { name: 'os' }, SHOP)).rejects.toThrow('does not own it')

  const hide = { name: 'os', updateMask: 'private', specPatch: { private: true } }
  await expect(cluster.ask('UpdateImage', hide, SHOP)).rejects.toThrow('does not own it')
  expect(await createVolume(SHOP, 'os')).toHaveProperty('volume.spec.image', 'os')
})

it.each([
  [{ sizeBytes: 65 * MIB }, 'has a quota of 64 MiB for storage'],
  [{ sha256: '0'.repeat(64) }, 'checksum mismatch'],
  [{ sha256: '', uploadId: '../x' }, 'is not 32 hexadecimal digits'],
])('an image upload with the fields %j is refused', async (fields, message) => {
  await expect(upload(SHOP, fields)).rejects.toThrow(message)
})

it('pending image uploads of all tenants that share a quota count against that quota', async () => {
  await cluster.ask('CreateTenant', { name: 'shop-web', spec: { parent: 'shop', quota: {} } })
  await upload({ tenant: 'shop-web' })
  await expect(upload(SHOP, { sizeBytes: 64 * MIB })).rejects.toThrow('other uploads use 1 KiB')
  await cluster.clock.advance(Date.now() + 3_600_000 - cluster.clock.now())
  expect(await upload(SHOP, { sizeBytes: 64 * MIB })).toEqual({ receivedBytes: '1024' })
})

it('when several images of a tenant are verified at once, those that would exceed the storage quota fail', async () => {
  await upload(SHOP)
  for (const name of 'abcdefgh') await create(SHOP, name)
  await verify(40 * MIB)

  const phases = [...cluster.state.table('image').values()].map(({ status }) => status.phase)
  expect(phases.toSorted()).toEqual([...Array(7).fill('Failed'), 'Ready'])
  expect(await cluster.ask('GetImage', { name: 'h' }, SHOP)).toHaveProperty(
    'image.status.message',
    expect.stringContaining('left in the storage quota'),
  )
})
