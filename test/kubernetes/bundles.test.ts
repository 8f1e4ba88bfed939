/** Bundles on a real API server, with Helm and Flux's CRDs. */
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { execute } from '../e2e/cluster.ts'
import { until } from '../programs/index.ts'
import { type ChartRepository, startChartRepository } from './chart-repository.ts'
import { type ControlPlane, startControlPlane } from './control-plane.ts'
import { kubernetesProgram } from './programs.ts'
import { lacksCrds, readCrds } from './published-kinds.ts'
import { RELEASES } from './releases.ts'

const KEELSON = fileURLToPath(new URL('../../keelson', import.meta.url))
const FLUX_SOURCES = 'source.toolkit.fluxcd.io'

const it = test.skipIf(lacksCrds('bundles', FLUX_SOURCES))

let kubernetes: ControlPlane
let charts: ChartRepository
let own: string

beforeAll(async () => {
  kubernetes = await startControlPlane()
  const sources = readCrds(FLUX_SOURCES).join('\n---\n')
  charts = await startChartRepository([
    {
      name: 'flux',
      files: { 'crds/source.yaml': sources, 'crds/helm.yaml': JSON.stringify(RELEASES) },
    },
  ])
  own = join(kubernetes.directory, 'own.yaml')

  const address = 'https://charts.example.org'
  const flux = { address, chart: 'flux', version: '1.0.0', namespace: 'flux', first: true }
  const metallb = { namespace: 'metallb', privileged: true, dependsOn: ['flux'] }
  const components = { flux, metallb: { ...metallb, address, chart: 'metallb', version: '0.16.1' } }
  await writeFile(own, JSON.stringify({ components }))
})

afterAll(async () => {
  await charts?.[Symbol.asyncDispose]()
  await kubernetes?.[Symbol.asyncDispose]()
})

async function bundle(verb: string, ...args: readonly string[]) {
  const programs = await Promise.all(['kubectl', 'helm'].map(kubernetesProgram))
  const path = [...programs.map((program) => dirname(program)), process.env.PATH].join(':')
  const line = ['bundle', verb, ...args, '--kubeconfig', kubernetes.kubeconfig]
  return execute(KEELSON, line, { PATH: path, HOME: kubernetes.directory })
}

it("installs Flux on an empty cluster, and creates the bundle's HelmReleases", async () => {
  const planned = await bundle('plan', own)
  expect(planned.stdout).toMatch(/^flux +1.0.0 +install +with Helm, since Flux needs it$/m)

  const applied = await bundle('apply', own, '--mirror', charts.address, '--no-wait')
  expect([applied.code, applied.stderr]).toEqual([
    0,
    expect.stringContaining('the Keelson CSI driver'),
  ])

  const releases = await kubernetes.kubectl('get', 'helmreleases', '-A', '-o', 'name')
  expect(releases.split('\n').filter(Boolean)).toHaveLength(2)

  const secrets = await kubernetes.kubectl('get', 'secrets', '-n', 'flux', '-o', 'name')
  expect(secrets).toContain('sh.helm.release.v1.flux.v1')
})

it('a second installation of the bundle changes nothing, and keeps the answers given to the first', async () => {
  const again = await bundle('apply', '--no-wait', own)
  expect(again.stdout).toMatch(/^flux +1.0.0 +as it is/m)
  expect(again.stdout).toMatch(/^metallb +0.16.1 +as it is/m)
  const [source] = JSON.parse(
    await kubernetes.kubectl('get', 'helmrepositories', '-A', '-o', 'json'),
  ).items

  expect(source.spec.url).toBe(`${charts.address}/charts.example.org`)
})

it('reports why a component fails, and waits until it is ready', async () => {
  const say = async (name: string, status: string, message: string) => {
    const condition = { type: 'Ready', status, reason: 'X', message }
    const patch = JSON.stringify({ status: { conditions: [condition] } })
    const merge = ['--subresource', 'status', '--type', 'merge', '--patch', patch]
    await kubernetes.kubectl('patch', 'helmrelease', name, '-n', name, ...merge)
  }

  await say('flux', 'False', 'no such chart')

  const told = await bundle('status')
  expect(told.stdout).toMatch(/^flux +1.0.0 +failed +no such chart$/m)
  expect(told.stdout).toMatch(/^metallb +0.16.1 +waiting +for flux$/m)

  const waiting = bundle('apply', own)
  await say('flux', 'True', '')
  await say('metallb', 'True', '')
  expect((await waiting).code).toBe(0)
  await until('all to work', async () => {
    const { stdout } = await bundle('status')
    return stdout.includes('2 of 2 components are ready') || undefined
  })
})
