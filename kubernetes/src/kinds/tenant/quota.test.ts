import { type GrantQuotaRequest, TenantResources } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import type { KubeObject } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { createQuotaGranter } from './quota.ts'

/** An API server with one namespace, and a coordinator that answers with what there is to give. */
function cluster(answers: readonly bigint[], pods: readonly object[] = []) {
  const labels = { 'app.kubernetes.io/managed-by': 'keelson' }
  const objects = new Map<string, KubeObject>([
    ['Namespace', { metadata: { name: 'tenant-acme', labels } }],
  ])

  const asked: (bigint | undefined)[] = []
  const reported: TenantResources[] = []
  const left = [...answers]
  const api = {
    list: async ({ kind }: { kind: string }) => (kind === 'Pod' ? pods : []),
    get: async ({ kind }: { kind: string }) => objects.get(kind),
    apply: async ({ kind }: { kind: string }, object: KubeObject) =>
      void objects.set(kind, { ...objects.get(kind), ...object }),
  }

  const grantQuota = async ({ enforced, used }: GrantQuotaRequest) => {
    reported.push(used!)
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
    reported,
    grant: createQuotaGranter(world as unknown as ControllerContext, async () => ({
      loan: {},
      overhead: {},
    })),
  }
}

it('after a quota is lowered, keeps reporting the old limit to the coordinator while the ResourceQuota status still shows it', async () => {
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

it('runs concurrent quota updates for a tenant one after another, so that the last granted limit stays in effect', async () => {
  const { asked, grant, objects } = cluster([10n, 7n, 5n])
  await Promise.all([grant('tenant-acme'), grant('tenant-acme'), grant('tenant-acme')])
  expect(asked).toEqual([undefined, 10n, 7n])
  expect(objects.get('ResourceQuota')).toMatchObject({
    spec: { hard: { 'requests.storage': '5' } },
  })
})

it("includes pods in a tenant's reported usage even if the ResourceQuota status has not counted them", async () => {
  const container = { resources: { limits: { cpu: '250m', memory: '1Gi', 'nvidia.com/gpu': '1' } } }
  const spec = {
    containers: [container],
    initContainers: [container, { ...container, restartPolicy: 'Always' }],
  }

  const pods = ['Running', 'Pending', 'Succeeded'].map((phase) => ({
    metadata: { name: phase },
    spec,
    status: { phase },
  }))

  const { grant, objects, reported } = cluster([0n], pods)
  const hard = { 'limits.cpu': '8', 'limits.memory': '8Gi', 'requests.nvidia.com/gpu': '8' }
  const used = { 'limits.cpu': '500m', 'limits.memory': '5Gi', 'requests.nvidia.com/gpu': '2' }
  objects.set('ResourceQuota', { metadata: { name: 'tenant-quota' }, status: { hard, used } })
  await grant('tenant-acme')
  expect(reported).toMatchObject([
    { cpuMillis: 1000n, memoryBytes: 5n * 2n ** 30n, devices: { 'nvidia.com/gpu': 4n } },
  ])
})

it('reports the CPUs and memory of pods for billing, although no quota limits them', async () => {
  const limits = { cpu: '250m', memory: '1Gi', 'ephemeral-storage': '1Gi' }
  const pod = { metadata: { name: 'db' }, spec: { containers: [{ resources: { limits } }] } }
  const { grant, reported } = cluster([0n], [pod, pod])

  await grant('tenant-acme')

  expect(reported).toEqual([
    TenantResources.fromPartial({ cpuMillis: 500n, memoryBytes: 2n ** 31n }),
  ])
})
