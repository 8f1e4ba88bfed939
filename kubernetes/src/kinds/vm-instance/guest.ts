/** Builds the KubeVirt guest configuration of a VMInstance. */
import { ownerReference } from '../../api-server/index.ts'
import { recordName } from '../../cluster/index.ts'
import type { ControllerContext } from '../context.ts'
import { hasPreference } from '../instance-type/index.ts'
import type { GuestResolver } from '../kubevirt/index.ts'
import { DISK_PREFIX, VM_DISKS, VM_INSTANCES, type VmDisk } from '../vm-disk/index.ts'
import type { VmInstance } from './definition.ts'
import { createRestoredObjects } from './manifest.ts'
import { instanceNetworkNames } from './networks.ts'
import { firmwareUuid, fullName, secretNames, serviceSelector } from './objects.ts'
import { resolveInstanceSize } from './size.ts'

export function createInstanceGuestResolver(world: ControllerContext): GuestResolver {
  const { api, objects } = world
  const instances = objects<VmInstance>(VM_INSTANCES)
  const disks = objects<VmDisk>(VM_DISKS)

  const resolve: GuestResolver['resolve'] = async (vm, { name, namespace, uid }) => {
    if (uid === '') return createRestoredObjects(world, vm)

    await Promise.all([instances.listed, disks.listed])

    const instance = instances.all().get(`${namespace}/${name}`)
    if (instance?.metadata.uid !== uid) return `VMInstance ${namespace}/${name} is gone`

    const { spec } = instance
    const size = await resolveInstanceSize(api, instance)
    if (typeof size === 'string') return size

    const preference = spec.instanceProfile ?? ''
    return {
      namespace,
      name: fullName(instance),
      owner: ownerReference(VM_INSTANCES, instance),
      labels: serviceSelector(instance),
      uuid: firmwareUuid(instance),
      ...(size.instanceType && { instanceType: size.instanceType }),
      ...((await hasPreference(api, preference)) && { preference }),
      ...(spec.cpuModel && { cpuModel: spec.cpuModel }),
      ...bootloaderOf(spec.firmware),
      sockets: size.sockets,
      devices: (spec.gpus ?? []).map((one) => one.name),
      // The coordinator refuses a disk that another VM has, so its record decides.
      disks: vm.spec!.disks.map((disk) => ({
        ...spec.disks?.find((one) => one.name === disk.name),
        name: disk.name,
        claim: `${DISK_PREFIX}${disk.name}`,
        isOptical: disks.all().get(`${namespace}/${disk.name}`)?.spec.optical === true,
      })),
      networks: instanceNetworkNames(spec).map((name) => ({ name, network: name })),
      ...secretNames(instance),
    }
  }

  return {
    resolve,
    follow(look) {
      instances.onChange((key) => {
        const [namespace = '', name = ''] = key.split('/')
        look(recordName(VM_INSTANCES.kind, namespace, name))
      })
    },
  }
}

function bootloaderOf(firmware: VmInstance['spec']['firmware']) {
  const { bootloader, efiPersistent = false, secureBoot = false } = firmware ?? {}
  if (bootloader === 'uefi') {
    return { bootloader: { efi: { secureBoot, persistent: efiPersistent } } }
  }

  return bootloader === 'bios' ? { bootloader: { bios: {} } } : {}
}
