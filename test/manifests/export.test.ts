/** A cluster with every kind is built from a manifest, exported, and rebuilt from the export. */
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { nouns } from '../../cli/src/commands/index.ts'
import { type Cluster, startCluster } from './cluster.ts'

const MANIFEST = readFileSync(new URL('every-kind.yaml', import.meta.url), 'utf8')
/** Records of past work. A backup returns from its target, not from a manifest. */
const WITHOUT_MANIFEST: readonly string[] = ['Operation', 'Backup']
const KINDS = nouns.flatMap(({ name, resource }) =>
  resource && !WITHOUT_MANIFEST.includes(resource) ? name : [],
)

let source: Cluster
beforeAll(async () => {
  source = await startCluster()
  await source.ok('apply --dry-run', MANIFEST)
  expect(await source.ok('export pool vm network -o name')).toBe('')
  await source.ok('apply', MANIFEST)
  await source.ok('volume clone data --name copy')
})
afterAll(() => source?.[Symbol.asyncDispose]())

it('the test cluster has every resource kind, and does not differ from the manifest that it was built from', async () => {
  const subjects = await source.ok('export -o name')
  expect(new Set(subjects.match(/^[^/\n]+/gm))).toEqual(new Set(KINDS))
  expect(await source.ok('diff', MANIFEST)).toBe('')
  expect((await source.show('vm', 'web')).spec.compute.headless).toBeUndefined()
})

it("applying a cluster's export to an empty cluster reproduces its resources", async () => {
  const exported = await source.ok('export')
  await using target = await startCluster()
  await target.ok('apply', exported)
  expect(await target.ok('diff', exported)).toBe('')
  expect(await target.ok('export')).toBe(exported)
})

it("applying the output of the list commands reproduces a cluster's resources, even with --no-wait", async () => {
  const lists: string[] = []
  for (const kind of KINDS) lists.push(await source.ok(`${kind} list -o yaml`))
  const listed = lists.join('---\n')
  await using target = await startCluster()
  expect(await target.run('apply --no-wait', listed)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('volume/copy was a clone and starts empty'),
  })
  expect(await target.ok('diff', listed)).toBe('')
})

it('lets a viewer of a tenant export and diff its own resources', async () => {
  const create = 'cluster token create --user ada --role viewer --tenant shop -o json'
  const { token } = JSON.parse(await source.ok(create))
  const exported = await source.ok('export', undefined, token)
  expect(exported).not.toContain('storagePools')
  expect(await source.ok('diff', exported.replace('shop.internal', 'SHOP.internal'), token)).toBe(
    '',
  )
})

it('"keelson apply" refuses to change the URL of an existing image', async () => {
  const refused = await source.run('apply', MANIFEST.replace('os.qcow2', 'other.qcow2'))
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('spec.url') })
})

it('a manifest shares an image only with "private: false", and keeps that if it omits the field', async () => {
  const isPrivate = async (): Promise<boolean> => (await source.show('image', 'os')).spec.private
  expect(await isPrivate()).toBe(true)

  await source.ok('apply', 'image: { meta: { name: os }, spec: { private: false } }')
  await source.ok('apply', MANIFEST)
  expect(await isPrivate()).toBe(false)
  expect(await source.ok('export image')).toContain('private: false')

  await source.ok('image update os --private')
  expect(await isPrivate()).toBe(true)
})

it('reads an export of more than 1 MiB', async () => {
  const userData = `#cloud-config\n${'# a comment of some length\n'.repeat(1_100)}`
  const spec = { compute: { vcpus: 1, memoryBytes: '256MiB' }, runPolicy: 'Halted' }
  const virtualMachines = Array.from({ length: 40 }, (_, index) => ({
    meta: { name: `vm-${index}` },
    spec: { ...spec, cloudInit: { userData } },
  }))

  await using cluster = await startCluster()
  await cluster.ok('apply', JSON.stringify({ virtualMachines }))

  const exported = await cluster.ok('export')
  expect(exported.length).toBeGreaterThan(2 ** 20)
  expect(await cluster.ok('diff', exported)).toBe('')
})
