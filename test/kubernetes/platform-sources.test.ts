/** The checks of charts and images before `platform install`, with the real Helm and ctr. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { loadBundle, NO_BUNDLE_OPTIONS, selectComponents } from '@keelson/shared/bundles'
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import {
  archivedImages,
  checkCharts,
  checkImages,
  createReport,
  readArtifact,
} from '../../cli/src/servers/index.ts'
import { temporaryDirectory } from '../programs/index.ts'
import { type ChartRepository, startChartRepository } from './chart-repository.ts'
import { saveImage } from './node/images.ts'
import { kubernetesProgram } from './programs.ts'

const POD = `apiVersion: v1
kind: Pod
metadata: { name: operator, name: operator }
spec:
  initContainers: [{ image: busybox }]
  containers: [{ image: "{{ .Values.image }}" }]`

const CHARTS = [
  { name: 'operator', files: { 'templates/pod.yaml': POD } },
  { name: 'needy', files: { 'templates/all.yaml': '{{ fail "needs the cluster" }}' } },
]

let temporary: Awaited<ReturnType<typeof temporaryDirectory>>
let repository: ChartRepository
let registry: string
const path = (name: string) => join(temporary.path, name)

/** Runs scripts in a mount namespace with its own /etc, /opt and /run. */
const host: RemoteHost = {
  close: () => undefined,
  async run(script, { input = '' } = {}) {
    const mounts = `for one in etc opt run; do mount --bind ${path('$one')} /$one; done`
    const child = spawn('unshare', ['--mount', 'sh', '-c', `${mounts}\n${script}`], {
      env: { PATH: '/usr/bin:/bin' },
    })

    child.stdin.on('error', () => undefined)
    if (typeof input === 'string') child.stdin.end(input)
    else input.pipe(child.stdin)

    const output = [text(child.stdout), text(child.stderr), once(child, 'close')] as const
    const [stdout, stderr, [code]] = await Promise.all(output)
    if (code !== 0) throw new KeelsonError('UNKNOWN', stderr.trim())
    return stdout
  },
}

const server = { name: 'n1', host }

async function configure(file: string, content: string) {
  await mkdir(dirname(path(`etc/${file}`)), { recursive: true })
  await writeFile(path(`etc/${file}`), content)
}

function configureMirror(url: string) {
  return configure(
    'containerd/certs.d/images.invalid/hosts.toml',
    `server = "${url}"\n[host."${url}"]`,
  )
}

function pack(archive: string, program: string, directory: string) {
  const rename = ['--transform', `s,.*/,${directory}/,`]
  execFileSync('tar', ['-I', 'gzip -1', '-Pchf', path(archive), ...rename, program])
}

beforeAll(async () => {
  temporary = await temporaryDirectory()
  repository = await startChartRepository(CHARTS)
  registry = new URL(repository.address).host

  pack('containerd.tgz', '/usr/bin/ctr', 'bin')
  pack('helm.tgz', await kubernetesProgram('helm'), 'linux-amd64')
})

beforeEach(async () => {
  await rm(path('etc'), { recursive: true, force: true })
  for (const name of ['etc', 'opt', 'run']) await mkdir(path(name), { recursive: true })
})

afterAll(async () => {
  await repository?.[Symbol.asyncDispose]()
  await temporary?.[Symbol.asyncDispose]()
})

/** The registry serves its charts' manifests as it would those of images. */
async function problemsOf(...images: string[]) {
  const report = createReport()
  await checkImages(server, await readArtifact(path('containerd.tgz')), images, report)
  expect(await readdir(path('opt'))).toEqual([])
  return report.problems.map((problem) => problem.text)
}

it("asks for images through the node's mirror, and names those that are missing", async () => {
  await configureMirror(`http://${registry}`)
  expect(await problemsOf('images.invalid/operator:1.0.0')).toEqual([])

  const tags = ['1.0.0', '2.0.0', '3.0.0'].map((tag) => `images.invalid/operator:${tag}`)
  expect(await problemsOf(...tags)).toEqual([
    expect.stringMatching(
      /^cannot pull images.invalid\/operator:2.0.0 and 1 other image: .*not found; /,
    ),
  ])
})

it.each([
  ['Environment="HTTP_PROXY=PROXY_URL" NO_PROXY=other.invalid'],
  ['EnvironmentFile=-/etc/absent\nEnvironmentFile=/etc/proxy'],
])('uses the proxy of the drop-in %j', async (setting) => {
  await using proxy = createServer(({ url = '' }, response) =>
    repository.registry.serve(new URL(url).pathname, response),
  )
  await once(proxy.listen(0, '127.0.0.1'), 'listening')

  const address = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  const dropIn = `[Service]\n${setting.replace('PROXY_URL', address)}\n`
  await configure('systemd/system/containerd.service.d/proxy.conf', dropIn)
  await configure('proxy', `# A comment\nHTTP_PROXY="${address}"\n`)
  await configureMirror('http://images.invalid')

  expect(await problemsOf('images.invalid/operator:1.0.0')).toEqual([])
})

it('fetches each chart, and lists the images that it renders with its values', async () => {
  const component = (chart: string, address: string, values = {}) => ({
    chart,
    address,
    values,
    version: '1.0.0',
    namespace: 'system',
  })

  const components = {
    first: component('operator', 'https://charts.invalid', { image: 'quay.io/a/b:v1' }),
    second: component('operator', 'oci://charts.invalid/charts', { image: 'team/c:v2' }),
    needy: component('needy', 'https://charts.invalid'),
    absent: component('absent', 'https://charts.invalid'),
  }

  const bundle = loadBundle('own', () => JSON.stringify({ components }))
  const selected = selectComponents(bundle, { ...NO_BUNDLE_OPTIONS, mirror: repository.address })
  const report = createReport()
  const images = await checkCharts(server, await readArtifact(path('helm.tgz')), selected, report)

  expect(new Set(images)).toEqual(
    new Set(['docker.io/library/busybox:latest', 'quay.io/a/b:v1', 'docker.io/team/c:v2']),
  )
  expect(report.problems).toMatchObject([
    {
      result: 'warning',
      text: expect.stringMatching(/chart needy are not checked: .*needs the cluster/),
    },
    {
      result: 'fails',
      text: expect.stringMatching(/^cannot fetch the chart absent 1.0.0 .*not found/),
    },
  ])
  expect(await readdir(path('opt'))).toEqual([])
})

it('finds the images in the archives of OCI and of Docker', async () => {
  await saveImage(path('oci.tar'), { name: 'registry.k8s.io/pause:3.10.1' })
  await writeFile(path('manifest.json'), JSON.stringify([{ RepoTags: ['team/c:v2'] }]))
  execFileSync('tar', ['-cf', 'docker.tar', 'manifest.json'], { cwd: temporary.path })

  const archives = await Promise.all(
    ['oci.tar', 'docker.tar'].map((one) => readArtifact(path(one))),
  )

  const names = await archivedImages(archives, AbortSignal.timeout(60_000))
  const wanted = ['registry.k8s.io/pause:3.10.1', 'docker.io/team/c:v2', 'docker.io/team/c:v3']
  expect(wanted.map((name) => names.has(name))).toEqual([true, true, false])
})
