/** Real talosctl merges and validates the patches, and speaks to the fake API. It runs offline. */
import { readFile, writeFile } from 'node:fs/promises'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { createFakeNode } from './fake-node.ts'
import { type FakeTalos, startFakeTalos } from './machine-api.ts'
import { createTalosctl, type Talosctl } from './talosctl.ts'
import { createWorkstation, type Workstation } from './workstation.ts'

const GENERATE =
  'gen config test https://127.0.0.1:6443 --with-secrets secrets.yaml --force --output-types controlplane,worker'

const stack = new AsyncDisposableStack()
const node = createFakeNode('127.0.0.1', { extensions: ['drbd', 'zfs'], version: 'v1.12.6' })
let talos: FakeTalos
let keelson: Workstation
let talosctl: Talosctl

const validated = new Set<string>()

async function validate(config: string): Promise<void> {
  if (validated.has(config)) return

  await writeFile(keelson.path('validated.yaml'), config)
  await talosctl('validate --mode metal --config validated.yaml')
  validated.add(config)
}

const read = (name: string): Promise<string> => readFile(keelson.path(name), 'utf8')
const parse = (config: string) => parseAllDocuments(config).map((document) => document.toJS())

beforeAll(async () => {
  talos = stack.use(await startFakeTalos([node]))
  talos.validate = validate
  keelson = stack.use(await createWorkstation(talos.talosconfig))
  talosctl = await createTalosctl(keelson.path(''))
  await talosctl('gen secrets')
})
afterAll(() => stack.disposeAsync())

it.each([
  ['v1.10.9', '--kind FILE,FILE_THIN,LVM --with-coordinator'],
  ['v1.11.6', '--kind ZFS,ZFS_THIN --replicated --bundle distro-full'],
  ['v1.12.6', '--kind LVM_THIN --replicated --bundle paas-full'],
])(
  'talosctl accepts the patch for %s %s even if applied twice, and "talos apply" removes the duplicates',
  async (version, flags) => {
    await writeFile(
      keelson.path('patch.yaml'),
      await keelson.ok(`talos patch render ${flags} --talos-version ${version}`),
    )
    await talosctl(
      `${GENERATE} --with-docs=false --with-examples=false --talos-version ${version} --config-patch @patch.yaml`,
    )

    const once = await read('controlplane.yaml')
    await validate(once)
    await validate(await read('worker.yaml'))
    expect(parse(once)[0].machine.install.image).toMatch(
      new RegExp(`^factory.talos.dev/.*:${version}$`),
    )
    node.config = once
    expect(await keelson.ok(`talos apply ${flags}`)).toContain('unchanged')

    node.config = await talosctl('machineconfig patch controlplane.yaml --patch @patch.yaml')
    await validate(node.config)
    expect(parse(node.config)).not.toEqual(parse(once))
    await keelson.ok(`talos apply ${flags} --yes`)
    expect(parse(node.config)).toEqual(parse(once))
  },
)

it('patching a machine configuration with talosctl gives the same result as "keelson talos apply"', async () => {
  const flags = '--kind LVM_THIN,ZFS --replicated --bundle paas-full'
  const { machine } = JSON.parse(await keelson.ok(`talos patch render ${flags} -o json`))
  await writeFile(keelson.path('patch.yaml'), JSON.stringify({ machine }))
  await talosctl(GENERATE)

  const expected = await talosctl('machineconfig patch controlplane.yaml --patch @patch.yaml')
  node.config = await read('controlplane.yaml')
  await keelson.ok(`talos apply ${flags} --yes`)

  // An empty patch brings the result into talosctl's notation.
  await writeFile(keelson.path('applied.yaml'), node.config)
  expect(parse(await talosctl('machineconfig patch applied.yaml --patch {"machine":{}}'))).toEqual(
    parse(expected),
  )
})

it("the real talosctl is compatible with Keelson's definition of the Talos API", async () => {
  const image = 'registry.example/installer:v1.12.7'
  const call = (line: string): Promise<string> =>
    talosctl(`--talosconfig talosconfig --endpoints ${talos.address} ${line}`)

  talos.images.set(image, { version: 'v1.12.7', extensions: [], schematic: undefined })
  talos.log.length = 0
  await writeFile(keelson.path('next.yaml'), node.config)
  await call('apply-config --mode staged --file next.yaml --dry-run')
  await call('apply-config --mode staged --file next.yaml')
  await call(`image pull --namespace system ${image}`)
  await call(`upgrade --wait=false --image ${image}`)
  expect(talos.log).toEqual(['staged', 'upgrading', 'running'].map((step) => `127.0.0.1 ${step}`))
  expect(await call('version')).toContain('v1.12.7')
  expect(await call('read /proc/sys/kernel/random/boot_id')).toBe(`${node.bootId}\n`)
  expect(await call('etcd members')).toMatch(/talos-1 +https:..127.0.0.1:2380/)
})
