/** A cluster of Cozystack is read, and its tenants go where the files say, on a real API server. */
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { examplesAt } from '../docs/example-sites.ts'
import { expectSuccess, type Surroundings } from '../docs/run-example.ts'
import { execute } from '../e2e/cluster.ts'
import { until } from '../programs/index.ts'
import { type ControlPlane, startControlPlane } from './control-plane.ts'
import { kubernetesProgram } from './programs.ts'
import { RELEASES } from './releases.ts'

const KEELSON = fileURLToPath(new URL('../../keelson', import.meta.url))

let kubernetes: ControlPlane

beforeAll(async () => {
  kubernetes = await startControlPlane()
  await kubernetes.apply(RELEASES)
  await until('releases', async () => {
    const { status } = await kubernetes.ask('GET', '/apis/helm.toolkit.fluxcd.io/v2/helmreleases')
    return status === 200 || undefined
  })

  const release = (name: string, values: object) => ({
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: { name, namespace: 'tenant-root' },
    spec: { interval: '5m', values },
  })

  await kubernetes.apply(
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'tenant-root' } },
    release('tenant-shop', { host: '', resourceQuotas: { storage: '1Ti' } }),
    release('vm-disk-web', { storage: '5Gi' }),
  )
})

afterAll(() => kubernetes?.[Symbol.asyncDispose]())

async function environment() {
  const path = `${dirname(await kubernetesProgram('kubectl'))}:${process.env.PATH}`
  return { PATH: path, KUBECONFIG: kubernetes.kubeconfig, HOME: kubernetes.directory }
}

async function adopt(...args: readonly string[]) {
  const all = ['cluster', 'import', '--kubeconfig', kubernetes.kubeconfig, ...args]
  return execute(KEELSON, all, await environment())
}

it("lists Cozystack's resources, and writes the files that take over its tenants", async () => {
  const told = await adopt('--dry-run')
  expect([told.code, told.stderr]).toEqual([0, ''])
  expect(told.stdout).toMatch(
    /^Tenant +tenant-root +shop +taken over +with its quota: storage 1Ti/m,
  )
  expect(told.stdout).toMatch(/^VMDisk +tenant-root +web +copy +unknown size, no volume yet/m)

  const directory = join(kubernetes.directory, 'switch-over')
  expect((await adopt('--output-dir', directory)).code).toBe(0)
  expect(await readFile(join(directory, 'tenants.yaml'), 'utf8')).toContain('kind: Tenant')

  const suspended = async (file: string) => {
    const ran = await execute('/bin/sh', [join(directory, file)], await environment())
    expect([ran.code, ran.stderr]).toEqual([0, ''])
    const jsonpath = 'jsonpath={.spec.suspend} {.spec.interval}'
    const where = ['--namespace', 'tenant-root', '--output', jsonpath]
    return kubernetes.kubectl('get', 'helmrelease', 'tenant-shop', ...where)
  }

  expect(await suspended('suspend.sh')).toBe('true 5m')
  expect(await suspended('back.sh')).toBe('false 5m')
})

it('runs the documented examples of the commands that take a kubeconfig', async () => {
  const { apply, directory, kubeconfig, server } = kubernetes
  const namespace = 'cozy-system'
  const labels = { 'keelson.io/bundle': 'paas-full' }
  await apply(
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
    {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'cozystack', namespace },
      data: { 'bundle-name': 'paas-full', 'root-host': 'example.org' },
    },
    {
      apiVersion: 'helm.toolkit.fluxcd.io/v2',
      kind: 'HelmRelease',
      metadata: { name: 'cert-manager', namespace, labels },
      spec: { interval: '5m' },
    },
  )

  vi.stubEnv('PATH', (await environment()).PATH)
  onTestFinished(() => void vi.unstubAllEnvs())

  const surroundings: Surroundings = {
    site: 'kubernetes',
    config: join(directory, 'config.yaml'),
    clientConfigs: [kubeconfig],
    localize: (line) =>
      line
        .replace(/(?<=--kubeconfig )\S+/, kubeconfig)
        .replace('registry.example', new URL(server).host),
  }

  await expectSuccess(surroundings, await examplesAt('kubernetes'))
})
