import { expect, it } from 'vitest'
import { tenantOf } from './tenant-tree.ts'
import { recordName, vmNamespace, vmOfPod } from './vm-names.ts'

it('maps between namespaces and tenants, and derives a unique Keelson resource name for each Kubernetes object', () => {
  expect(['tenant-shop-web', 'default'].map(tenantOf)).toEqual(['shop-web', ''])
  expect(['shop', '', undefined].map(vmNamespace)).toEqual([
    'tenant-shop',
    'tenant-root',
    'tenant-root',
  ])

  const name = recordName('VMInstance', 'tenant-a', 'b-c')
  expect(name).toMatch(/^a-b-c-[0-9a-f]{8}$/)
  expect(recordName('VMInstance', 'tenant-a-b', 'c')).not.toBe(name)
  expect(recordName('VMDisk', `tenant-${'x'.repeat(50)}`, 'y'.repeat(50))).toHaveLength(63)
})

it("finds a pod's VM from its labels", () => {
  const inPod = (labels: Record<string, string>) => vmOfPod({ namespace: 'shop', labels })
  expect(inPod({})).toBeUndefined()
  expect(inPod({ 'keelson.io/machine': 'web' })).toBe('web')
  expect(inPod({ 'vm.kubevirt.io/name': 'node-1' })).toMatch(/^shop-node-1-/)
})
