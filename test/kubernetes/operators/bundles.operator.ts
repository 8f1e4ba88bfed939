/**
 * The smallest bundle on a bare cluster without internet access: Helm installs Flux, and Flux the
 * rest. Every component runs in real pods. Each test continues from the one before.
 */
import { X509Certificate } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { ComponentStatus, KubeObject } from '@keelson/shared/bundles'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { execute, type Ran } from '../../e2e/cluster.ts'
import { installTools } from '../../suites/packages.ts'
import type { ChartRepository } from '../chart-repository.ts'
import {
  addImage,
  addKeelsonImages,
  printDiagnostics,
  programImage,
  REGISTRY,
  runCommand,
  startNode,
  type TestNode,
} from '../node/index.ts'
import { kubernetesProgram } from '../programs.ts'
import { addBundleImages, BUNDLE_PARTS, MIRROR, relaxLivenessProbes, startMirror } from './flux.ts'
import { lacksCharts, lacksParts } from './supplied-parts.ts'

const KEELSON = join(import.meta.dirname, '../../../keelson')
const CHARTS = ['flux-operator', 'flux-instance', 'cert-manager', 'snapshot-controller']
const RELEASES = '/apis/helm.toolkit.fluxcd.io/v2/helmreleases'
const SOURCES = 'source.toolkit.fluxcd.io/v1'
const POLL = { interval: 10_000, timeout: 420_000 }

const resources = new AsyncDisposableStack()
let node: TestNode
let mirror: ChartRepository

/** Runs `keelson bundle` in the node's network. */
async function bundle(...args: readonly string[]): Promise<Ran> {
  const tools = await Promise.all(['kubectl', 'helm'].map(kubernetesProgram))
  const PATH = [...tools.map(dirname), process.env.PATH].join(':')
  const kubeconfig = `--kubeconfig=${join(node.root, 'etc/kubernetes/kubeconfig.yaml')}`
  const command = [node.root, 'net', KEELSON, 'bundle', ...args, kubeconfig]
  return execute('test/kubernetes/node/ctl', command, { PATH, HOME: node.directory })
}

async function apply(...args: readonly string[]): Promise<Ran> {
  const result = await bundle('apply', '--timeout=9m', ...args)
  expect(result.code, result.stderr).toBe(0)
  return result
}

async function valuesFlag(component: string, values: object): Promise<string> {
  const file = join(node.directory, 'values.yaml')
  await writeFile(file, JSON.stringify({ [component]: values }))
  return `--values=${file}`
}

const redisImage = (tag: string): Promise<string> =>
  valuesFlag('redis-operator', { 'redis-operator': { image: { tag } } })

async function statusOf(name: string): Promise<string> {
  const { items } = (await bundle('status', '--output=json')).json()
  const { message, state } = items.find(({ component }: ComponentStatus) => component === name)
  return `${state}: ${message}`
}

const list = async (path: string): Promise<KubeObject[]> => (await node.ask('GET', path)).body.items

const ready = (...object: readonly string[]): Promise<string> =>
  node.kubectl('wait', '--for=condition=Ready', '--timeout=5m', ...object)

async function expectIssuedCertificate(name: string): Promise<void> {
  const common = { apiVersion: 'cert-manager.io/v1', metadata: { name } }
  const spec = { secretName: name, dnsNames: [`${name}.example.org`], issuerRef: { name } }
  await node.apply(
    { ...common, kind: 'Issuer', spec: { selfSigned: {} } },
    { ...common, kind: 'Certificate', spec },
  )
  await ready(`certificate/${name}`)

  const { data } = (await node.ask('GET', `/api/v1/namespaces/default/secrets/${name}`)).body
  expect(new X509Certificate(atob(data['tls.crt'])).subjectAltName).toBe(`DNS:${name}.example.org`)
}

describe.skipIf(lacksCharts('bundles') || lacksParts('bundles', ...BUNDLE_PARTS))('bundle', () => {
  beforeAll(async () => {
    installTools(['test/kubernetes/operators/bundles'])
    node = resources.use(await startNode(''))
    await relaxLivenessProbes(node)
    await addBundleImages(node)
    mirror = await startMirror(node, CHARTS, resources)
  })
  afterEach(({ task }) => (task.result?.state === 'fail' ? printDiagnostics(node) : undefined))
  afterAll(() => resources.disposeAsync())

  describe('distro-hosted', installation)
  describe('failures', failures)
  it('adds Keelson from its registry', addKeelson)
  it('renders paas-full for a Kustomization', renderPlatform)
})

function installation(): void {
  it('installs the bundle from a mirror without reporting a failure', async () => {
    const { stderr } = await apply('distro-hosted', `--mirror=${MIRROR}`)
    expect(stderr).not.toMatch(/(fluxcd|operator|cert-manager): /)
    expect((await bundle('status')).stdout).toContain('3 of 3 components are ready')
    await expectIssuedCertificate('first')
  })

  it('a second installation of the bundle changes nothing', async () => {
    const revisions = async () =>
      (await list(RELEASES)).map((one) => [one.metadata.generation, one.status.history[0].version])

    const before = await revisions()
    expect((await apply()).stdout.match(/as it is/g)).toHaveLength(3)
    expect(await revisions()).toEqual(before)
  })

  it('the install command returns only once a changed value has taken effect', async () => {
    const { stdout } = await apply(await valuesFlag('cert-manager', { replicaCount: 2 }))
    expect(stdout).toMatch(/^cert-manager +\S+ +change +values$/m)
    const path = '/apis/apps/v1/namespaces/cozy-cert-manager/deployments/cert-manager'
    expect((await node.ask('GET', path)).body.status.readyReplicas).toBe(2)
  })
}

function failures(): void {
  it('a bundle component with an invalid Helm value reports that value, and keeps serving until it is corrected', async () => {
    await apply('--no-wait', await valuesFlag('cert-manager', { replicaCount: 'two' }))
    await expect.poll(() => statusOf('cert-manager'), POLL).toMatch(/^failed: .*replicaCount/)
    await expectIssuedCertificate('second')
    await apply(await valuesFlag('cert-manager', {}))
  })

  it('a component whose chart is missing from the mirror fails "bundle apply" until the component is disabled', async () => {
    await apply('--no-wait', '--enable=metrics-server')
    await expect.poll(() => statusOf('metrics-server'), POLL).toMatch(/^failed: .*no chart name/)

    const { code, stderr } = await bundle('apply', '--timeout=1s')
    expect(code).not.toBe(0)
    expect(stderr).toMatch(/1 component is not ready yet\s+metrics-server: .*no chart name/)

    const { stdout } = await apply('--disable=metrics-server')
    expect(stdout).toMatch(/^metrics-server +\S+ +left over/m)
  })

  it('a bundle component reports a container image that does not exist, and becomes ready once the tag is corrected', async () => {
    await apply('--no-wait', '--enable=redis-operator', await redisImage('typo'))
    await expect.poll(() => statusOf('redis-operator'), POLL).toMatch(/^failed: pod .*:typo/)
    await apply(await redisImage('v3.3.5'))
    expect(await statusOf('redis-operator')).toBe('ready: ')
  })

  it('a disabled bundle component keeps running until the user runs the kubectl command that "bundle apply" prints', async () => {
    const deployments = () => list('/apis/apps/v1/namespaces/cozy-redis-operator/deployments')
    const { stdout } = await apply('--disable=redis-operator')
    expect(await deployments()).toMatchObject([{ status: { readyReplicas: 1 } }])

    for (const [command] of stdout.matchAll(/(?<=kubectl ).+(?= removes it)/g)) {
      await node.kubectl(...command.split(' '))
    }

    expect(await deployments()).toEqual([])
    expect((await bundle('status')).stdout).toContain('3 of 3 components are ready')
  })
}

async function addKeelson(): Promise<void> {
  await addKeelsonImages(node)
  const snapshots = 'registry.k8s.io/sig-storage/snapshot-controller:v8.6.0'
  await addImage(node, programImage(snapshots, await kubernetesProgram('snapshot-controller')))
  await apply(
    '--set=root-host=example.org',
    `--set=keelson-registry=${MIRROR}`,
    await valuesFlag('keelson', { image: { registry: REGISTRY }, layer: { replicas: 1 } }),
  )

  const host = ['tenant/root', '--namespace=tenant-root', '--output=jsonpath={.status.host}']
  expect(await node.kubectl('get', ...host)).toBe('example.org')
  expect(await node.kubectl('get', 'storageclasses')).toContain('replicated (default)')
}

/** The releases are suspended, because the node has no images for them. */
async function renderPlatform(): Promise<void> {
  const cwd = node.directory
  const flags = ['--set=root-host=example.org', `--mirror=${MIRROR}`]
  const rendered = await runCommand(KEELSON, ['bundle', 'render', 'paas-full', ...flags])
  await writeFile(join(cwd, 'platform.yaml'), rendered)
  await runCommand('tar', ['-czf', 'platform.tgz', 'platform.yaml'], { cwd })
  mirror.registry.add('platform', 'v1', await readFile(join(cwd, 'platform.tgz')))

  const metadata = { name: 'platform' }
  const url = `oci://${new URL(MIRROR).host}/platform`
  const patch = JSON.stringify([{ op: 'add', path: '/spec/suspend', value: true }])
  await node.apply(
    {
      apiVersion: SOURCES,
      kind: 'OCIRepository',
      metadata,
      spec: { interval: '1h', url, insecure: true, ref: { tag: 'v1' } },
    },
    {
      apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
      kind: 'Kustomization',
      metadata,
      spec: {
        interval: '1h',
        prune: false,
        sourceRef: { kind: 'OCIRepository', ...metadata },
        patches: [{ target: { kind: 'HelmRelease' }, patch }],
      },
    },
  )
  await ready('kustomization/platform')

  const kinds = (await list(RELEASES)).map(({ spec }) => spec.chart.spec.sourceRef.kind)
  expect(kinds.filter((kind) => kind === 'GitRepository').length).toBeGreaterThan(20)
  await ready('gitrepositories', '--all', '--namespace=keelson-bundle')
}
