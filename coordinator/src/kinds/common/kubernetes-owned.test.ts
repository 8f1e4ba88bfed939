import { expect, it } from 'vitest'
import { admitKubernetesObject, refuseKubernetesOwned } from './kubernetes-owned.ts'

const shop = { kind: 'VMInstance', namespace: 'tenant-shop', name: 'web', uid: 'u1' }

it('a resource that Kubernetes manages can be changed only by the Kubernetes layer; other callers are refused with a hint', () => {
  const change = (asker: { role?: 'admin' | 'kubernetes' }, kubernetes = shop) =>
    refuseKubernetesOwned('machine', { name: 'm', kubernetes }, asker, 'edit')

  expect(() => change({ role: 'kubernetes' })).not.toThrow()
  expect(() =>
    refuseKubernetesOwned('machine', { name: 'm' }, { role: 'admin' }, 'edit'),
  ).not.toThrow()

  const refusal = expect.objectContaining({
    code: 'FAILED_PRECONDITION',
    message: 'machine "m" is managed by Kubernetes, as VMInstance "web" of namespace tenant-shop',
    details: ['edit it there: kubectl -n tenant-shop edit vminstance web'],
  })

  expect(() => change({ role: 'admin' })).toThrow(refusal)
  expect(() => change({})).toThrow(refusal)

  const details = ['edit it there: kubectl edit tenant web']
  const tenant = { ...shop, kind: 'Tenant', namespace: '' }
  expect(() => change({}, tenant)).toThrow(expect.objectContaining({ details }))
})

it('validation rejects a reference to a Kubernetes object unless the reference is well-formed or empty', () => {
  expect(admitKubernetesObject(shop)).toBe(shop)
  const none = { kind: '', namespace: '', name: '', uid: '' }
  expect(admitKubernetesObject(none)).toBe(none)

  for (const [field, text] of Object.entries({ kind: 'vm', namespace: 'A', name: '', uid: '/' })) {
    expect(() => admitKubernetesObject({ ...shop, [field]: text })).toThrow(
      `kubernetes.${field}: "${text}" is not a valid Kubernetes identifier`,
    )
  }
})
