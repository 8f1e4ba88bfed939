/** How `platform install` checks and fetches charts and images, with the real Helm and ctr. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { createServer, get } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { loadBundle, NO_BUNDLE_OPTIONS, selectComponents } from '@keelson/shared/bundles'
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import {
  archivedImages,
  checkCharts,
  checkImages,
  createReport,
  readArtifact,
  shareEgressWithFlux,
} from '../../cli/src/servers/index.ts'
import { temporaryDirectory } from '../programs/index.ts'
import { type ChartRepository, startChartRepository } from './chart-repository.ts'
import { startControlPlane } from './control-plane.ts'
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

function configureProxy(variables: string) {
  const dropIn = `[Service]\nEnvironment=${variables}\n`
  return configure('systemd/system/containerd.service.d/proxy.conf', dropIn)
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
  for (const name of ['etc', 'opt', 'run']) {
    await rm(path(name), { recursive: true, force: true })
    await mkdir(path(name))
  }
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

it("fetches charts through containerd's proxy", async () => {
  const asked: string[] = []
  await using proxy = createServer(({ url = '' }, response) => {
    asked.push(new URL(url).host)
    get(`${repository.address}${new URL(url).pathname}`, (answer) => answer.pipe(response))
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  await configureProxy(`http_proxy=http://127.0.0.1:${(proxy.address() as AddressInfo).port}`)

  const chart = { chart: 'operator', version: '1.0.0', namespace: 'system' }
  const components = { first: { ...chart, address: 'https://charts.invalid' } }
  const bundle = loadBundle('own', () => JSON.stringify({ components }))
  const mirror = 'http://mirror.invalid'
  const selected = selectComponents(bundle, { ...NO_BUNDLE_OPTIONS, mirror })
  const report = createReport()
  await checkCharts(server, await readArtifact(path('helm.tgz')), selected, report)

  expect([report.problems, asked[0]]).toEqual([[], 'mirror.invalid'])
})

it("gives Flux the node's proxy and CAs, and restarts it only when they change", async () => {
  await using kubernetes = await startControlPlane()
  await configure('kubernetes/admin.conf', await readFile(kubernetes.kubeconfig, 'utf8'))
  await configure('ssl/certs/ca-certificates.crt', 'the CAs\n')
  await mkdir(path('opt/keelson-kubernetes/bin'), { recursive: true })
  await symlink(await kubernetesProgram('kubectl'), path('opt/keelson-kubernetes/bin/kubectl'))

  const terminal = { clock: systemClock, signal: AbortSignal.timeout(60_000) }
  const session = { terminal, progress: { show: () => undefined } }
  const share = () =>
    shareEgressWithFlux(session as never, server as never, { serviceSubnet: '10.96.0.0/16' })

  const inFlux = (...args: string[]) => kubernetes.kubectl('-n', 'cozy-fluxcd', ...args)

  async function secret(name: string) {
    const { data } = JSON.parse(await inFlux('get', 'secret', name, '-o', 'json'))
    return Object.entries(data).map(([key, value]) => `${key}=${atob(value as string)}`)
  }

  await share()
  expect(await secret('keelson-authorities')).toEqual(['node.crt=the CAs\n'])

  await expect.poll(() => inFlux('get', 'serviceaccounts', '-o', 'name')).toContain('default')
  await inFlux('run', 'source', '--image', 'none', '--labels', 'app=source-controller')
  await share()
  expect(await inFlux('get', 'pods', '-o', 'name')).toContain('pod/source')

  await configureProxy('"https_proxy=http://ann:a$b@proxy.invalid:3128" NO_PROXY=.example.org')
  await share()
  expect(await inFlux('get', 'pods', '-o', 'name')).toBe('')
  expect(await secret('keelson-proxy')).toEqual([
    'HTTPS_PROXY=http://ann:a$b@proxy.invalid:3128',
    'HTTP_PROXY=',
    'NO_PROXY=.example.org,10.96.0.0/16,.svc',
  ])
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
