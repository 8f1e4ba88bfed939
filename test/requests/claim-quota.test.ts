/** The Kubernetes layer's calls when the API server has admitted more claims than the quota. */
import { expect, it } from 'vitest'
import { startCluster } from './cluster.ts'

const MIB = 2 ** 20

it("concurrent Kubernetes claims, quota grants and volume creations fill a tenant's quota exactly, and the rest is refused", async () => {
  await using cluster = await startCluster({ nodeCount: 1 })
  const { call, state, submit } = cluster
  const volume = { tenant: 'shop', spec: { sizeBytes: MIB, replicas: 1 } }
  const layer = (method: string, request: object): Promise<object> =>
    submit(method, request, '', { role: 'kubernetes' })

  const grant = (claims: number): Promise<object> =>
    layer('GrantQuota', {
      tenant: 'shop',
      enforced: { storageBytes: 10 * MIB },
      used: { storageBytes: claims * MIB },
    })

  const claim = (name: string): Promise<object> => {
    const kubernetes = { kind: 'PersistentVolumeClaim', namespace: 'tenant-shop', name, uid: name }
    return layer('CreateVolume', { ...volume, name, kubernetes })
  }

  await call('CreateTenant', { name: 'shop', spec: { quota: { storageBytes: 10 * MIB } } })

  const calls = Array.from({ length: 20 }, (_, index) => [
    submit('CreateVolume', { ...volume, name: `own-${index}` }),
    grant(index + 1),
    claim(`claim-${index}`),
  ])

  const [results] = await Promise.all([Promise.allSettled(calls.flat()), cluster.wait(7)])
  const refusals = results.flatMap((one) => (one.status === 'rejected' ? one.reason.reason : []))
  expect(refusals).toEqual(Array(30).fill('over-quota'))
  expect(state.volumes.size).toBe(10)
  expect(state.tenancy.load('shop', 'storageBytes')).toBe(10 * MIB)
})
