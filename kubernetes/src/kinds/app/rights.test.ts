import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { readApps } from './index.ts'

const at = (path: string) => new URL(`../../../../${path}`, import.meta.url)

it('the RBAC role in rbac-apps.yaml covers every API group that the example apps use', async () => {
  const text = readFileSync(at('deploy/kubernetes/csi/rbac-apps.yaml'), 'utf8')
  const [role] = parseAllDocuments(text).map((one) => one.toJS())
  const groups = new Set(role.rules.flatMap((rule: { apiGroups: string[] }) => rule.apiGroups))
  const instance = { name: 'a', namespace: 'tenant-a', live: {}, passwords: {} }
  const needed = (await readApps(at('bundles/apps/'))).flatMap((app) =>
    [...app.render({ ...instance, spec: app.example }).objects.values()].map(({ apiVersion }) =>
      apiVersion.includes('/') ? apiVersion.slice(0, apiVersion.indexOf('/')) : '',
    ),
  )

  expect([...new Set(needed)].filter((group) => !groups.has(group))).toEqual([])
})
