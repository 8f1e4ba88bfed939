import { expect, it } from 'vitest'
import type { SimpleVm } from './definition.ts'
import { isForeign, toVmDisk, toVmInstance } from './plan.ts'

const vm = (image: string): SimpleVm => ({
  metadata: { name: 'test', namespace: 'tenant-test', uid: 'u' },
  spec: {
    instanceType: 'u1.medium',
    systemDisk: { image, storage: '5Gi', storageClass: 'replicated' },
  },
})

it('becomes a disk and a machine of its name, which go with it', () => {
  const instance = toVmInstance(vm('ubuntu'))
  expect(instance.spec).toEqual({ instanceType: 'u1.medium', disks: [{ name: 'test' }] })
  expect(instance.metadata.ownerReferences).toMatchObject([{ kind: 'VirtualMachine', uid: 'u' }])
  expect(isForeign(vm('ubuntu'), instance)).toBe(false)
  expect(isForeign(vm('ubuntu'), { ...instance, metadata: { name: 'test' } })).toBe(true)
})

it.each([
  ['ubuntu', true, { image: { name: 'ubuntu' } }],
  ['cirros', false, { http: { url: expect.stringMatching(/^https:.*cirros/) } }],
  // Nobody else has it: the disk says that it is missing.
  ['own', false, { image: { name: 'own' } }],
])('begins with image %s, or fetches it', (image, hasImage, source) => {
  expect(toVmDisk(vm(image), hasImage).spec.source).toEqual(source)
})
