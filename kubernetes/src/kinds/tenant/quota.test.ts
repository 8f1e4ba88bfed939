import { type GrantQuotaRequest, TenantResources } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import type { KubeObject } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { createQuotaGranter } from './quota.ts'

/** An API server with one namespace, and a coordinator that answers with what there is to give. */
function cluster(answers: readonly bigint[]) {
  const labels = { 'app.kubernetes.io/managed-by': 'keelson' }
  const objects = new Map<string, KubeObject>([
    ['Namespace', { metadata: { name: 'tenant-acme', labels } }],
  ])
  const asked: (bigint | undefined)[] = []
  const left = [...answers]
  const api = {
    list: async () => [],
    get: async ({ kind }: { kind: string }) => objects.get(kind),
    apply: async ({ kind }: { kind: string }, object: KubeObject) =>
      void objects.set(kind, { ...objects.get(kind), ...object }),
  }
  const grantQuota = async ({ enforced }: GrantQuotaRequest) => {
    asked.push(enforced!.storageBytes)
    const storageBytes = left.shift()
    // The first answer takes longest.
    await new Promise((resolve) => setTimeout(resolve, left.length * 5))
    return { limits: TenantResources.fromPartial({ storageBytes: storageBytes! }) }
  }
  const world = { api, cluster: { api: { tenants: { grantQuota } } } }
  return {
    asked,
    objects,
    grant: createQuotaGranter(world as unknown as ControllerContext, async () => ({
      loan: {},
      overhead: {},
    })),
  }
}

it('counts what the API server may allow, even before it says so', async () => {
  const { asked, grant, objects } = cluster([10n, 5n, 5n])
  await grant('tenant-acme')
  expect(objects.get('ResourceQuota')).toMatchObject({
    spec: { hard: { 'requests.storage': '10' } },
  })
  await grant('tenant-acme')
  const quota = objects.get('ResourceQuota')!
  objects.set('ResourceQuota', { ...quota, status: { hard: { 'requests.storage': '10' } } })
  await grant('tenant-acme')
  expect(asked).toEqual([undefined, 10n, 10n])
})

it('writes the last answer last', async () => {
  const { asked, grant, objects } = cluster([10n, 7n, 5n])
  await Promise.all([grant('tenant-acme'), grant('tenant-acme'), grant('tenant-acme')])
  expect(asked).toEqual([undefined, 10n, 7n])
  expect(objects.get('ResourceQuota')).toMatchObject({
    spec: { hard: { 'requests.storage': '5' } },
  })
})
