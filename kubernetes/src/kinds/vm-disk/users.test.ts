import { VirtualMachine } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { recordName } from '../../cluster/index.ts'

import type { VmDisk } from './definition.ts'
import { type DiskUser, findCreatingVm, isPendingCloneSource, vmsUsingVolume } from './users.ts'

const disk = (name: string, source = {}): VmDisk => ({
  metadata: { name, namespace: 'shop' },
  spec: { source, storage: '1Gi', storageClass: 'replicated' },
})

const user = (name: string, disks: readonly string[], namespace = 'shop'): DiskUser => ({
  metadata: { name, namespace },
  spec: { disks: disks.map((one) => ({ name: one })) },
})

it("picks the VM that will create a disk's volume: the first VM that lists the disk and has not been created yet", () => {
  const many = Array.from({ length: 9 }, (_, index) => `disk-${index}`)
  const users = [user('far', ['root'], 'other'), user('web', ['root']), user('large', many)]
  const makerFor = (name: string, vms = new Map<string, VirtualMachine>()) =>
    findCreatingVm(disk(name), users, vms)?.metadata.name

  expect(['root', 'disk-7', 'disk-8', 'alone'].map((name) => makerFor(name))).toEqual([
    'web',
    'large',
    undefined,
    undefined,
  ])

  // A VM that already exists creates no further volumes.
  const web = recordName('VMInstance', 'shop', 'web')
  expect(makerFor('root', new Map([[web, VirtualMachine.fromPartial({})]]))).toBeUndefined()
})

it('recognizes a disk that is the source of a pending clone', () => {
  const copy = disk('copy', { disk: { name: 'root' } })
  expect([disk('root'), copy].map((one) => isPendingCloneSource(one, [copy]))).toEqual([
    true,
    false,
  ])
})

it('finds the VMs that use a volume', () => {
  const vm = VirtualMachine.fromPartial({
    meta: { name: 'web' },
    status: { disks: [{ volume: 'v1' }] },
  })

  expect(['v1', 'v2'].map((volume) => vmsUsingVolume(volume, [vm]))).toEqual([['web'], []])
})
