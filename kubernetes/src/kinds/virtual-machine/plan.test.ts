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

it('converts a VirtualMachine into a VMInstance that is owned by the VirtualMachine and uses a disk named after it', () => {
  const instance = toVmInstance(vm('ubuntu'))
  expect(instance.spec).toEqual({ instanceType: 'u1.medium', disks: [{ name: 'test' }] })
  expect(instance.metadata.ownerReferences).toMatchObject([{ kind: 'VirtualMachine', uid: 'u' }])
  expect(isForeign(vm('ubuntu'), instance)).toBe(false)
  expect(isForeign(vm('ubuntu'), { ...instance, metadata: { name: 'test' } })).toBe(true)
})

it.each([
  ['ubuntu', true, { image: { name: 'ubuntu' } }],
  ['cirros', false, { http: { url: expect.stringMatching(/^https:.*cirros/) } }],
  // No download URL is known, so the disk will report the image as missing.
  ['own', false, { image: { name: 'own' } }],
])(
  'a VM\'s disk downloads its image only if there is no local image and a URL is known (image: "%s")',
  (image, hasImage, source) => {
    expect(toVmDisk(vm(image), hasImage).spec.source).toEqual(source)
  },
)
