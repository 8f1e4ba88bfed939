import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { loadApp } from '../apps/index.ts'
import { loadBundle } from './bundle.ts'
import { selectComponents } from './select-components.ts'
import { NO_BUNDLE_OPTIONS } from './settings.ts'

const BUNDLES = fileURLToPath(new URL('../../../bundles/', import.meta.url))
const read = (name: string) => readFileSync(`${BUNDLES}${name}.yaml`, 'utf8')
const settings = { 'root-host': 'example.org', 'keelson-registry': 'registry.example' }

it.each(['distro-full', 'distro-hosted', 'paas-full', 'paas-hosted', 'platform'])(
  'the bundle %s can enable all its components, in dependency order',
  (name) => {
    const bundle = loadBundle(name, read)
    const enable = [...bundle.components.keys()]
    const chosen = selectComponents(bundle, {
      ...NO_BUNDLE_OPTIONS,
      enable,
      settings: name === 'platform' ? {} : settings,
    })

    expect(chosen).toHaveLength(bundle.components.size)

    const seen = new Set<string>()
    for (const { component, dependsOn } of chosen) {
      expect(dependsOn.filter((other) => !seen.has(other))).toEqual([])
      seen.add(component.name)
    }
  },
)

it('the paas-full bundle provides every API group that the managed apps need', () => {
  const { components } = loadBundle('paas-full', read)
  const apis = new Set([...components.values()].flatMap((component) => component.apis))
  const files = readdirSync(`${BUNDLES}apps`)
  const made = files.flatMap((file) => {
    const { example, render } = loadApp(readFileSync(`${BUNDLES}apps/${file}`, 'utf8'), file)
    const live = { tenant: {} }
    const order = { name: 'a', namespace: 'b', spec: example, live, passwords: {} }
    return [...render(order).objects.values()].map(({ apiVersion }) => apiVersion.split('/')[0]!)
  })

  const served = (api: string) => !api.includes('.') || api.endsWith('.k8s.io') || apis.has(api)
  expect(new Set(made).size).toBeGreaterThan(10)
  expect([...new Set(made)].filter((api) => !served(api))).toEqual([])
})

it('a bundle inherits the components of its base bundles, over several levels', () => {
  const texts: Readonly<Record<string, string>> = {
    mine: 'from: distro-full\ncomponents: { cilium: {}, velero: { optional: false } }',
    round: 'from: round',
  }

  const load = (name: string) => loadBundle(name, (one) => texts[one] ?? read(one))
  const { components } = load('mine')
  expect([...components.values()].map(({ chart, optional }) => [chart, optional])).toEqual([
    ['cilium', false],
    ['velero', false],
  ])
  expect(() => load('round')).toThrow('includes its own components recursively')
})

it('loading an invalid bundle reports every error with its position in the file', () => {
  const part = '{ chart: c, version: v, address: https://a.b, namespace: n'
  const load = (text: string) => () => loadBundle('own', () => text)

  const details = (text: string) => {
    try {
      load(text)()
    } catch (error) {
      return (error as { readonly details: readonly string[] }).details
    }

    return []
  }

  expect(details(`components:\r\n  a: ${part}, dependOn: [b] }\r\n  b: { chart: c }\r\n`)).toEqual([
    'own.yaml:2:76: components.a.dependOn: is not known; did you mean "dependsOn"?',
    'own.yaml:3:6: components.b: "version" is missing',
    'own.yaml:3:6: components.b: "address" is missing',
    'own.yaml:3:6: components.b: "namespace" is missing',
  ])
  expect(
    details(`components:\n  a: ${part}, dependsOn: [b] }\n  b: ${part}, dependsOn: [a] }\n`),
  ).toEqual(['own.yaml:2:3: components: have a circular dependency: a, b, a'])
  expect(details(`components:\n  a: ${part}, values: { x: "\${setings.y}" } }\n`)).toEqual([
    expect.stringContaining('components.a.values.x'),
  ])
})
