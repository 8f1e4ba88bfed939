/** Cluster settings through the CLI: show, set, reset, apply, diff and export. */
import { readFileSync } from 'node:fs'
import type { Setting } from '@keelson/shared/model'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Cluster, startCluster } from './cluster.ts'

let cluster: Cluster
beforeAll(async () => {
  cluster = await startCluster()
})
afterAll(() => cluster?.[Symbol.asyncDispose]())

const exported = async (): Promise<object | undefined> =>
  JSON.parse(await cluster.ok('export -o json')).settings

const withVm = (memory: string): string => `
settings: { vm.cpu-model: host-passthrough }
virtualMachine: { meta: { name: web }, spec: { compute: { vcpus: 1, memoryBytes: ${memory} } } }`

it('the CLI describes every setting, and accepts its own settings output as a manifest', async () => {
  const page = readFileSync(new URL('../../docs/reference/settings.md', import.meta.url), 'utf8')
  const shown = await cluster.ok('cluster settings show -o json')
  for (const { accepts, defaultValue, name } of JSON.parse(shown).settings as Setting[]) {
    expect(page).toContain(`| \`${name}\` | ${defaultValue} | ${accepts} |`)
  }

  expect(await cluster.ok('diff', shown)).toBe('')
})

it.each([
  ['replication.heal-afer=2h', 'replication.heal-after'],
  ['replication.heal-after=5s', 'at least 1m'],
  ['replication.resyncs-per-node=1.5', 'from 1 to 64'],
  ['replication.heal=maybe', 'on or off'],
  ['replication.heal=', 'is not name=value'],
  ['vm.cpu-model=Z80', 'no node supports'],
  ['vm.engine=auto', 'given twice'],
])('refuses %s and changes no other setting', async (assignment, message) => {
  const outcome = await cluster.run(`cluster settings set vm.engine=libvirt ${assignment}`)
  expect(outcome).toMatchObject({ code: 2, stderr: expect.stringContaining(message) })
  expect(await exported()).toBeUndefined()
})

it.each([
  ['settings: { vm: { engine: libvirt } }', 'must map names to values'],
  ['settings: { vm.engine: xen }', 'manifest.yaml: setting vm.engine must be'],
  ['settings: { vm.engine: libvirt }\n---\nsettings: { vm.engine: auto }', 'defined twice'],
  [withVm('60TiB'), 'vm/web'],
  [withVm('1GiB').replace('host-passthrough', 'Z80'), 'no node supports'],
])('applies nothing of the manifest %j', async (manifest, message) => {
  expect((await cluster.run('apply', manifest)).stderr).toContain(message)
  expect(await cluster.ok('export vm settings -o name')).toBe('')
})

it("applies a manifest's settings before its resources, and resets a setting whose value is null", async () => {
  await cluster.ok('apply --dry-run', withVm('1GiB'))
  expect(await exported()).toBeUndefined()
  await cluster.ok('apply', withVm('1GiB'))
  expect((await cluster.show('vm', 'web')).spec.compute.cpuModel).toBe('host-passthrough')
  await cluster.ok('apply', 'settings: { vm.cpu-model: null }')
  expect(await exported()).toBeUndefined()
})

it('applying exported settings restores every value after a reset, also values that share one stored record', async () => {
  const values = {
    'node.offline-after': '20s',
    'replication.heal': 'off',
    'replication.heal-after': '1h30m',
    'vm.cpu-model': 'baseline',
    'vm.engine': 'libvirt',
  }

  const assignments = Object.entries(values)
    .map((pair) => pair.join('='))
    .join(' ')

  await cluster.ok(`cluster settings set ${assignments}`)
  expect(await cluster.ok('audit list -o json')).toContain(assignments)

  const manifest = await cluster.ok('export settings')
  await cluster.ok(`cluster settings reset ${Object.keys(values).join(' ')}`)
  expect(await exported()).toBeUndefined()
  expect(await cluster.run('diff', manifest)).toMatchObject({ code: 10 })
  await cluster.ok('apply', `${manifest}---\nsettings: { network.transit-encryption: true }`)
  expect(await exported()).toEqual({ ...values, 'network.transit-encryption': 'on' })
  expect(await cluster.ok('cluster settings show replication.heal')).toMatch(
    /^replication.heal +off /m,
  )
})

it('lets a viewer compare settings but not change them', async () => {
  await cluster.ok('cluster settings set replication.heal-after=2h')
  const { token } = JSON.parse(
    await cluster.ok('cluster token create --user ada --role viewer -o json'),
  )

  expect(await cluster.ok('diff', 'settings: { replication.heal-after: 120m }', token)).toBe('')
  const { stderr } = await cluster.run('apply', 'settings: { replication.heal-after: 3h }', token)
  expect(stderr).toContain('viewer')
})
