/** Splits a single-disk VirtualMachine into a VMDisk and a VMInstance. */
import { ownerReference } from '../../api-server/index.ts'
import { VM_DISKS, VM_INSTANCES, type VmDisk } from '../vm-disk/index.ts'
import type { VmInstance } from '../vm-instance/index.ts'
import { SIMPLE_VMS, type SimpleVm } from './definition.ts'

/** Where Cozystack gets images that the cluster does not have. */
const SOURCES: Readonly<Record<string, string>> = {
  alpine:
    'https://dl-cdn.alpinelinux.org/alpine/v3.20/releases/cloud/nocloud_alpine-3.20.8-x86_64-bios-cloudinit-r0.qcow2',
  cirros: 'https://download.cirros-cloud.net/0.6.2/cirros-0.6.2-x86_64-disk.img',
  fedora:
    'https://download.fedoraproject.org/pub/fedora/linux/releases/42/Cloud/x86_64/images/Fedora-Cloud-Base-Generic-42-1.1.x86_64.qcow2',
  talos: 'https://github.com/siderolabs/talos/releases/download/v1.7.6/nocloud-amd64.raw.xz',
  ubuntu: 'https://cloud-images.ubuntu.com/noble/current/noble-server-cloudimg-amd64.img',
}

function metaOf(vm: SimpleVm) {
  const { name, namespace } = vm.metadata
  const owner = ownerReference(SIMPLE_VMS, vm)
  return { name, ...(namespace && { namespace }), ownerReferences: [owner] }
}

/** Its disk; `hasImage` tells whether the cluster has the image. */
export function toVmDisk(vm: SimpleVm, hasImage: boolean): VmDisk {
  const { image, storage, storageClass } = vm.spec.systemDisk
  const url = SOURCES[image]
  const source = hasImage || !url ? { image: { name: image } } : { http: { url } }
  return { ...VM_DISKS, metadata: metaOf(vm), spec: { source, storage, storageClass } }
}

/** The VM without its disk, which it names. */
export function toVmInstance(vm: SimpleVm): VmInstance {
  const { systemDisk: _, ...spec } = vm.spec
  const { name } = vm.metadata
  return { ...VM_INSTANCES, metadata: metaOf(vm), spec: { ...spec, disks: [{ name }] } }
}

/** Whether an object of its name is not its own. */
export function isForeign(vm: SimpleVm, seen: VmDisk | VmInstance | undefined): boolean {
  const owners = seen?.metadata.ownerReferences ?? []
  return seen !== undefined && !owners.some(({ uid }) => uid === vm.metadata.uid)
}
