import { readFileSync } from 'node:fs'
import { componentsOfApp, loadBundle } from '@keelson/shared/bundles'
import { expect, it } from 'vitest'
import { BUNDLES } from '../bundle/index.ts'
import { builtInApps, componentsNamed } from './kinds.ts'

const bundle = loadBundle('platform', (name) => readFileSync(`${BUNDLES}/${name}.yaml`, 'utf8'))
const apps = await builtInApps()
const enable = (...names: string[]) => componentsNamed(bundle, names, () => {})

it.for(apps)('the platform has all operators of $kind, or names an alternative', (app) => {
  const { missingGroups } = componentsOfApp(bundle, app)
  expect(app.kind in bundle.unsupported, `missing: ${missingGroups}`).toBe(missingGroups.length > 0)
})

it('takes kinds and components together', async () => {
  expect(await enable('Redis', 'Postgres', 'TCPBalancer', 'metallb')).toEqual([
    'redis-operator',
    'postgres-operator',
    'postgres-backups',
    'metallb',
  ])
})

it.for([
  ['redis', 'did you mean "Redis"'],
  ['constructor', 'is not a component or an app kind'],
  ['VMInstance', 'cannot run VMInstance'],
])('refuses %s', async ([name, message]) => {
  await expect(enable(name!)).rejects.toThrow(message)
})
