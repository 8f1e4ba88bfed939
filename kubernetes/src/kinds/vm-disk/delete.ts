/** Deletes the claim and volume of a deleted VMDisk, once no VM uses it. */
import type { Volume } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { updateObjectStatus } from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import { DATA_VOLUMES, type DataVolume, isHeld, letGo } from '../kubevirt/index.ts'
import {
  CLAIMS,
  type Claim,
  PERSISTENT_VOLUMES,
  type PersistentVolume,
} from '../persistent-volume/index.ts'
import { isManagedByKeelson } from '../published/index.ts'
import { DISK_PREFIX, VM_DISKS, type VmDisk } from './definition.ts'
import { vmsUsingVolume } from './users.ts'
import { volumeName } from './volume.ts'

/** The retry interval until Kubernetes and the nodes have released the volume. */
const SOON_MS = 1_000

/** Makes the function that takes the next step; a number asks for another after so long. */
export function createDiskDeleter(world: ControllerContext) {
  const { api, cluster } = world

  return async (disk: VmDisk, volume: Volume | undefined): Promise<number | undefined> => {
    if (!isHeld(disk)) return undefined

    const name = volumeName(disk)

    const wait = async (message: string) => {
      const fact = { type: 'Ready', status: 'False', reason: 'Deleting', message } as const
      await updateObjectStatus(world, VM_DISKS, disk, [fact])
      return SOON_MS
    }

    const [vm] = vmsUsingVolume(name, cluster.virtualMachines.all().values())
    if (vm !== undefined) return wait(`waiting for VM "${vm}" to be deleted`)

    const key = `${disk.metadata.namespace}/${DISK_PREFIX}${disk.metadata.name}`
    const filler = await api.get<DataVolume>(DATA_VOLUMES, key)
    const claim = await api.get<Claim>(CLAIMS, key)
    if (filler && isManagedByKeelson(filler)) await api.remove(DATA_VOLUMES, filler)
    else if (claim?.spec.volumeName === name) await api.remove(CLAIMS, claim)
    if (filler || claim?.spec.volumeName === name) return wait('its claim is still in use')

    if (volume) {
      if (!volume.meta!.deletionRequestedAt) {
        try {
          await cluster.api.volumes.deleteVolume({ name })
        } catch (error) {
          const { details, message } = KeelsonError.from(error)
          return wait([message, ...details].join('; '))
        }
      }
    }

    // Only now: an object that goes before its volume is made again.
    const object = await api.get<PersistentVolume>(PERSISTENT_VOLUMES, name)
    if (object) await api.remove(PERSISTENT_VOLUMES, object)
    if (volume || object) return SOON_MS

    await letGo(api, VM_DISKS, disk)
    return undefined
  }
}
