/**
 * Builds the guest configuration of VMs created through Keelson's API, as by `keelson vm create`.
 */
import type { VirtualMachine } from '@keelson/shared/api'
import { isCode } from '@keelson/shared/errors'
import { claimOf, vmNamespace } from '../../cluster/index.ts'
import type { ControllerContext } from '../context.ts'
import { createClaimer } from './claims.ts'
import { createSeedWriter } from './cloud-init.ts'
import type { Guest, GuestDisk } from './guest.ts'

/** Makes the function that finds them; it claims the volumes in the namespace of the tenant. */
export function createNativeGuestResolver(world: ControllerContext) {
  const claim = createClaimer(world)
  const withSeed = createSeedWriter(world)
  const { volumes } = world.cluster

  return async (vm: VirtualMachine): Promise<Guest | string> => {
    const { meta, spec, status } = vm
    const { name, tenant, uid } = meta!
    const namespace = vmNamespace(tenant)
    const disks: GuestDisk[] = []
    for (const [index, disk] of spec!.disks.entries()) {
      const volume = volumes.all().get(status!.disks[index]!.volume)
      if (!volume) return `disk "${disk.name}" has no volume`

      const [space, known] = claimOf(volume)?.split('/') ?? []
      const claiming = {
        namespace,
        name: space === namespace && known ? known : volume.meta!.name,
        storageClass: volume.spec!.storageClass,
      }

      const claimProblem = await claim(volume, claiming).catch((error) => {
        if (!isCode(error, 'NOT_FOUND')) throw error
        return `namespace ${namespace} of the VM's tenant does not exist`
      })
      if (claimProblem) return claimProblem

      const bus = BUSES[disk.bus]
      disks.push({
        name: disk.name,
        claim: claiming.name,
        isReadOnly: disk.readOnly,
        sectorSizeBytes: disk.sectorSizeBytes,
        ...bus,
      })
    }

    const devices = spec!.compute!.devices.flatMap(({ count, resource }) =>
      Array<string>(count || 1).fill(resource),
    )

    const networks = spec!.interfaces
    const uuid = spec!.smbiosUuid || uid
    return withSeed(vm, { namespace, name, labels: {}, uuid, disks, devices, networks })
  }
}

const BUSES = [{}, { bus: 'virtio' }, { bus: 'scsi' }, { bus: 'sata' }]
