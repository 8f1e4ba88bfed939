/** Charts that come with a published package take the values that bundles give them. */
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { loadBundle, NO_BUNDLE_OPTIONS, selectComponents } from '@keelson/shared/bundles'
import { expect, it } from 'vitest'
import { parse, stringify } from 'yaml'
import { execute } from '../../e2e/cluster.ts'
import { temporaryDirectory } from '../../programs/index.ts'
import { kubernetesProgram } from '../programs.ts'
import { moduleDirectory } from '../published-kinds.ts'

const BUNDLES = fileURLToPath(new URL('../../../bundles/', import.meta.url))
const CHARTS = {
  'cert-manager': ['github.com/cert-manager/cert-manager@v1.20.2', 'deploy/charts/cert-manager'],
  cilium: ['github.com/cilium/cilium@v1.19.5', 'install/kubernetes/cilium'],
  'external-dns': ['sigs.k8s.io/external-dns@v0.20.0', 'charts/external-dns'],
  'external-secrets-operator': [
    'github.com/external-secrets/external-secrets@v1.3.2',
    'deploy/charts/external-secrets',
  ],
  'gpu-operator': [
    'github.com/NVIDIA/gpu-operator@v1.8.3-0.20261012213100-5a9c8a8b3f5b',
    'deployments/gpu-operator',
  ],
  loki: ['github.com/grafana/loki/v3@v3.7.8', 'production/helm/loki'],
  metallb: ['go.universe.tf/metallb@v0.16.1', 'charts/metallb'],
  seaweedfs: [
    'github.com/seaweedfs/seaweedfs@v0.0.0-20261109003541-7506e5f91cd6',
    'k8s/charts/seaweedfs',
  ],
} as const

it.each(Object.entries(CHARTS))('%s', async (name, [module = '', folder = '']) => {
  await using temporary = await temporaryDirectory()
  const chart = join(temporary.path, 'chart')
  await cp(join(await moduleDirectory(module), folder), chart, { recursive: true })
  await execute('/bin/chmod', ['-R', 'u+w', chart], {})
  // A version that is filled in when it is released, and parts that helm would fetch.
  const template = await readFile(join(chart, 'Chart.template.yaml'), 'utf8').catch(() => undefined)
  const text = template ?? (await readFile(join(chart, 'Chart.yaml'), 'utf8'))
  const { dependencies: _, ...metadata } = parse(text.replace(/\{\{.*\}\}/g, '1.0.0'))
  await writeFile(join(chart, 'Chart.yaml'), stringify(metadata))

  const platform = await readFile(join(BUNDLES, 'paas-full.yaml'), 'utf8')
  const bundle = loadBundle('paas-full', () => platform)
  const wishes = { ...NO_BUNDLE_OPTIONS, enable: [name], settings: { 'root-host': 'example.org' } }
  const { values } = selectComponents(bundle, wishes).find(
    ({ component }) => component.name === name,
  )!
  const given = join(temporary.path, 'values.json')
  await writeFile(given, JSON.stringify(values))
  const line = ['template', name, chart, '--values', given, '--kube-version', 'v1.34.3']
  const { code, stderr, stdout } = await execute(await kubernetesProgram('helm'), line, {
    HOME: temporary.path,
  })
  expect([code, stderr.replace(/^walk\.go.*$/gm, '').trim()]).toEqual([0, ''])
  expect(stdout).toContain('kind: ')
})
