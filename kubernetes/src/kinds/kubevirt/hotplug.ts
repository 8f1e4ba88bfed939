/** Adds disks to running KubeVirt guests, and removes those that were added this way. */
import { KeelsonError } from '@keelson/shared/errors'
import { keyOf, type ObjectKind } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { DISK_DEVICE_PREFIX, diskDevice } from './domain.ts'
import type { Guest, GuestDisk } from './guest.ts'
import { INSTANCES, type KubeVirtVmi } from './objects.ts'

const SUBRESOURCES: ObjectKind = { ...INSTANCES, apiVersion: 'subresources.kubevirt.io/v1' }
const HOTPLUG_BUSES = ['scsi', 'virtio']

/** The disk changes that a guest can take while it runs. */
export interface HotplugPlan {
  readonly add: readonly GuestDisk[]
  /** Names of the instance's volumes. */
  readonly remove: readonly string[]
}

/** Compares a guest's desired disks with its instance. */
export function planHotplug(
  { disks, preference }: Pick<Guest, 'disks' | 'preference'>,
  { metadata, spec, status }: KubeVirtVmi,
): HotplugPlan {
  if (status?.phase !== 'Running' || metadata.deletionTimestamp) return { add: [], remove: [] }

  const { domain, volumes = [] } = spec
  const present = new Set([...volumes, ...(status.volumeStatus ?? [])].map(({ name }) => name))

  // KubeVirt applies a preference only at the start, so its bus is read from an existing disk.
  const defaultBus = preference && domain?.devices?.disks?.find(({ disk }) => disk)?.disk?.bus
  const add = disks
    .filter(({ isOptical, name }) => !isOptical && !present.has(DISK_DEVICE_PREFIX + name))
    .map((disk) => ({ ...disk, bus: disk.bus || defaultBus || 'virtio' }))
    .filter(({ bus }) => HOTPLUG_BUSES.includes(bus))

  const wanted = new Map(disks.map(({ claim, name }) => [DISK_DEVICE_PREFIX + name, claim]))
  const remove = volumes.flatMap(({ name, persistentVolumeClaim: claim }) => {
    // `virtctl addvolume` names its volumes after their claims.
    const isOwn = name.startsWith(DISK_DEVICE_PREFIX) && claim?.claimName !== name
    return isOwn && claim?.hotpluggable && wanted.get(name) !== claim.claimName ? [name] : []
  })

  return { add, remove }
}

/** Carries out the plan, and returns KubeVirt's last refusal, if any. */
export async function hotplugDisks(
  { api }: Pick<ControllerContext, 'api'>,
  guest: Guest,
  instance: KubeVirtVmi,
): Promise<string> {
  const { add, remove } = planHotplug(guest, instance)
  let refusal = ''
  const request = (verb: string, body: object): Promise<void> =>
    api.put(SUBRESOURCES, keyOf(instance), body, verb).catch((error: unknown) => {
      const { code, message } = KeelsonError.from(error)
      // A conflict means that the instance has changed, which triggers another pass.
      if (code !== 'ABORTED') {
        refusal = `disk changes take effect at the next start, because hotplug failed: ${message}`
      }
    })

  for (const name of remove) await request('removevolume', { name })

  for (const one of add) {
    const disk = diskDevice(one, guest)
    const volumeSource = { persistentVolumeClaim: { claimName: one.claim } }
    await request('addvolume', { name: disk.name, disk, volumeSource })
  }

  return refusal
}

/** Marks the disks that the instance has as hotplugged, so that KubeVirt requires no restart. */
export function withHotpluggedDisks(guest: Guest, instance: KubeVirtVmi | undefined): Guest {
  const disks = guest.disks.map((disk) => {
    const volume = instance?.spec.volumes?.find(
      ({ name }) => name === DISK_DEVICE_PREFIX + disk.name,
    )

    return { ...disk, isHotplugged: volume?.persistentVolumeClaim?.hotpluggable === true }
  })

  return { ...guest, disks }
}
