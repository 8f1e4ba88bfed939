/**
 * The first section of the Talos page, with fake nodes and the real talosctl, skopeo, helm, kubectl
 * and registry. Each test builds on the one before.
 */
import { existsSync } from 'node:fs'
import { stat, writeFile } from 'node:fs/promises'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'
import manifest from '../../../package.json' with { type: 'json' }
import { examplesAt } from '../../docs/example-sites.ts'
import { codeBlocks, readText } from '../../docs/markdown.ts'
import { runCommand } from '../../kubernetes/node/command.ts'
import { createWorkstation, type Workstation } from '../workstation.ts'
import { disk, type FakeCluster, startFakeCluster } from './fake-cluster.ts'
import { type FakePlatform, startFakePlatform } from './fake-platform.ts'
import { startInitTools } from './tools.ts'

const [PAGE = ''] = codeBlocks(readText('docs/how-to/install/talos.md'))
const COMMANDS = PAGE.replaceAll('\\\n', '').trim().split('\n')
const [BUILD, INIT = '', ...LATER] = COMMANDS

const stack = new AsyncDisposableStack()
let keelson: Workstation
let platform: FakePlatform
let talos: FakeCluster
let registry: string

/** Replaces the manual's nodes and registry with the local ones. */
function localize(line: string): string {
  return line
    .replace(/^keelson /, '')
    .replace(/10(\.0\.0\.\d)(?= |$)/g, (_, rest) => talos.endpoints.get(`127${rest}`)!)
    .replaceAll('10.0.0.', '127.0.0.')
    .replace('registry.example', `http://${registry}`)
}

/** The mirror keeps a chart download from leaving this machine. */
const init = (flags = ''): string =>
  localize(`${INIT} --mirror registry.example --timeout 3m --yes ${flags}`)

const configOf = (index: number) => parseAllDocuments(talos.nodes[index]!.config)[0]!.toJS()

beforeAll(async () => {
  keelson = stack.use(await createWorkstation(''))
  platform = stack.use(await startFakePlatform(keelson.path('bin')))
  registry = stack.use(await startInitTools(keelson.path(''))).registry
  talos = stack.use(await startFakeCluster(platform.kubernetes.directory, platform.hostnames))
})
afterAll(() => stack.disposeAsync())

it('the Talos guide needs at most eight commands to create the first VM', () => {
  expect(BUILD).toBe('make image')
  expect(LATER.at(-1)).toMatch(/^keelson vm create /)
  expect(COMMANDS.length).toBeLessThanOrEqual(8)
})

it('every documented "talos init" example prints its plan', async () => {
  for (const line of await examplesAt('talos-init')) {
    expect(await keelson.ok(`${localize(line)} --dry-run`)).toContain('ERASE /dev/sda (512 GiB)')
  }
})

it.each([
  ['--system-disk 10.0.0.6=/dev/sdx', '127.0.0.6: it has no disk /dev/sdx; it has /dev/'],
  ['--system-disk 10.0.0.6=/dev/nvme1n1', 'cannot be both the system disk and a pool disk'],
  ['--system-disk 10.0.0.9=/dev/sda', 'names an unlisted node'],
  ['10.0.0.5', 'is listed twice'],
  ['--from nowhere', 'is missing; run make image'],
  ['--enable typo', 'is not a component of paas-full'],
  ['--context other', 'creates its own context'],
  ['--patch 10.0.0.7=disk.yaml', '127.0.0.7: a patch selects a disk'],
  ['--patch 10.0.0.7=invalid.yaml', 'not-an-address'],
])('"talos init" refuses %s', async (flags, message) => {
  const invalid = { interfaces: [{ interface: 'eth0', addresses: ['not-an-address'] }] }
  await writeFile(keelson.path('invalid.yaml'), JSON.stringify({ machine: { network: invalid } }))
  await writeFile(keelson.path('disk.yaml'), 'machine: { install: { disk: /dev/nvme1n1 } }')

  expect((await keelson.run(init(flags))).stderr).toContain(message)
})

it('erases only a disk that --system-disk names, and a disk with data only if the flag also names its node', async () => {
  const node = talos.nodes[1]!
  const blank = node.resources!
  node.resources = [...blank.filter(({ metadata }) => metadata.id !== 'sda'), ...disk('sda', 'xfs')]

  const unnamed = await keelson.run(init().replace(/--system-disk \S+/, ''))
  expect(unnamed.stderr).toContain('name the disk to erase with --system-disk')
  expect((await keelson.run(init())).stderr).toContain('pass --system-disk 127.0.0.6=/dev/sda')
  expect(await keelson.ok(init('--system-disk 10.0.0.6=/dev/sda --dry-run'))).toMatch(/ERASE.*xfs/)

  node.resources = blank
})

it('the preceding dry runs and refused commands have changed nothing', () => {
  expect(talos.log).toEqual([])
  expect(existsSync(keelson.path('talos'))).toBe(false)
})

it('"talos init" finishes after an interruption at each change, and makes no change twice', async () => {
  talos.onChange = keelson.interrupt
  while (talos.log.length < 4) expect((await keelson.run(init())).code).toBe(130)
  talos.onChange = undefined

  const [output] = await Promise.all([keelson.ok(init()), platform.startComponents()])

  expect(output).toContain('The cluster is ready')
  expect(talos.log.splice(0)).toEqual([
    '127.0.0.5 installed on /dev/sda',
    '127.0.0.6 installed on /dev/sda',
    '127.0.0.7 installed on /dev/sda',
    '127.0.0.5 bootstrapped',
  ])
  expect(configOf(2).cluster).toMatchObject({
    id: configOf(0).cluster.id,
    allowSchedulingOnControlPlanes: true,
    network: { cni: { name: 'none' }, serviceSubnets: ['10.96.0.0/16'] },
  })

  for (const file of ['kubeconfig', 'secrets.yaml', 'talosconfig']) {
    expect((await stat(keelson.path(`talos/talos/${file}`))).mode & 0o777).toBe(0o600)
  }
})

it('"talos init" has pushed a Helm chart that serves the API at the CLI\'s addresses, and the chart\'s images', async () => {
  const release = ['helmrelease/keelson', '--namespace=keelson', '-ojsonpath={.spec.values}']
  const chart = [`oci://${registry}/keelson/keelson`, `--version=${manifest.version}`]
  const flags = ['--plain-http', '--values=-', '--set=coordinator.nodes={a,b,c}']

  const objects = await runCommand('helm', ['template', ...chart, ...flags], {
    env: { HOME: keelson.path('') },
    input: await platform.kubernetes.kubectl('get', ...release),
  })

  expect(objects).toContain('nodePort: 30443')
  expect(objects).toContain('--advertise=127.0.0.7')

  const images = new Set(objects.match(/(?<=image: )127\S+/g))
  expect(images.size).toBe(2)

  for (const image of images) {
    await runCommand('skopeo', ['inspect', '--tls-verify=false', `docker://${image}`])
  }
})

it('the Talos guide\'s commands after "talos init" lead to a running VM', async () => {
  // Simulated agents download nothing, and this keeps the CLI from asking the image's publisher.
  await keelson.ok(`image create debian-13 --from http://${registry}/ --sha256 ${'0'.repeat(64)}`)

  for (const line of LATER) await keelson.ok(localize(line))

  const status = async () =>
    JSON.parse(await keelson.ok('vm show web -o json')).virtualMachine.status

  await expect.poll(status).toMatchObject({
    phase: 'VIRTUAL_MACHINE_PHASE_RUNNING',
    engine: { name: 'KubeVirt' },
  })
})

it('adds a worker and reinstalls a wiped node, without a second bootstrap', async () => {
  await talos.reset(talos.nodes[0]!)

  const { code, stderr } = await keelson.run(init('10.0.0.8'))

  expect(code, stderr).toBe(0)
  expect(stderr.match(/ERASE/g)).toHaveLength(2)
  expect(talos.log).toEqual(['127.0.0.5 installed on /dev/sda', '127.0.0.8 installed on /dev/sda'])
  expect(configOf(3).machine.type).toBe('worker')
})

it('refuses the nodes of another cluster', async () => {
  expect((await keelson.run(init('--name other'))).stderr).toContain('not in maintenance mode')
})
