/**
 * Keeps two guests from writing to one disk. Kubernetes gives a ReadWriteMany claim to any number
 * of pods, and forgets a force-deleted pod while its guest may still run.
 */
import type { Volume } from '@keelson/shared/api'
import { ifFound } from '@keelson/shared/errors'
import type { ApiServer, KubeObject, ObjectKind } from '../../api-server/index.ts'
import { claimOf } from '../../cluster/index.ts'
import { PERSISTENT_VOLUMES, type PersistentVolume } from '../persistent-volume/index.ts'
import type { Guest, GuestDisk } from './guest.ts'
import {
  hasEnded,
  INSTANCES,
  type InstanceSpec,
  type KubeVirtVm,
  type KubeVirtVmi,
  MIGRATIONS,
  type Migration,
  VIRTUAL_MACHINES,
} from './objects.ts'

/** Whether a guest with this spec writes to a claim, and expects to be its only writer. */
function ownsClaim({ domain, volumes = [] }: InstanceSpec, claim: string): boolean {
  return volumes.some(({ dataVolume, name, persistentVolumeClaim }) => {
    if ((persistentVolumeClaim?.claimName ?? dataVolume?.name) !== claim) return false
    const device = domain?.devices?.disks?.find((one) => one.name === name)
    return !device?.cdrom && !device?.disk?.readonly && !device?.shareable
  })
}

/** An unplugged volume stays in the status until the guest has released it. */
function holdsClaim({ spec, status }: KubeVirtVmi, claim: string): boolean {
  if (status?.phase === 'Succeeded' || status?.phase === 'Failed') return false
  const isUnplugging = status?.volumeStatus?.some(
    ({ name, persistentVolumeClaimInfo }) =>
      persistentVolumeClaimInfo?.claimName === claim &&
      !spec.volumes?.some((one) => one.name === name),
  )
  return isUnplugging || ownsClaim(spec, claim)
}

/** The namespace and name of a volume's claim. A long name does not fit in the volume's labels. */
async function findClaim(api: Pick<ApiServer, 'get'>, volume: Volume): Promise<readonly string[]> {
  const labelled = claimOf(volume)
  if (labelled) return labelled.split('/')
  const object = await api.get<PersistentVolume>(PERSISTENT_VOLUMES, volume.meta!.name)
  const { name = '', namespace = '' } = object?.spec.claimRef ?? {}
  return [namespace, name]
}

/** Why a volume must not be attached on a second node; undefined if it may be. */
export async function whyNoDualAttach(
  api: Pick<ApiServer, 'get' | 'list'>,
  volume: Volume,
): Promise<string | undefined> {
  const [namespace, claim] = await findClaim(api, volume)
  if (!namespace || !claim) return undefined
  const list = async <T extends KubeObject>(kind: ObjectKind): Promise<readonly T[]> =>
    (await ifFound(api.list<T>(kind, { namespace }))) ?? []
  const instances = (await list<KubeVirtVmi>(INSTANCES)).filter((one) => holdsClaim(one, claim))
  const [instance] = instances
  if (instances.length > 1) return `${instances.length} VMs in ${namespace} use it`
  if (instance?.status?.phase === 'Running') {
    const open = (await list<Migration>(MIGRATIONS)).filter((one) => !hasEnded(one))
    if (open.some(({ spec }) => spec.vmiName === instance.metadata.name)) return undefined
  }
  const user =
    instance ??
    (await list<KubeVirtVm>(VIRTUAL_MACHINES)).find(({ spec }) =>
      ownsClaim(spec.template.spec, claim),
    )
  return user && `VM ${namespace}/${user.metadata.name} is not migrating`
}

/** A disk that another guest has not released. */
export interface HeldDisk {
  readonly disk: GuestDisk
  readonly message: string
}

/** Finds them among a VM's new disks. A removed disk can stay in its old guest until a restart. */
export function findHeldDisks(
  guest: Pick<Guest, 'disks' | 'name' | 'namespace'>,
  seen: KubeVirtVm | undefined,
  instances: ReadonlyMap<string, KubeVirtVmi>,
): readonly HeldDisk[] {
  return guest.disks.flatMap((disk) => {
    if (disk.isOptical || disk.isReadOnly) return []
    if (seen && ownsClaim(seen.spec.template.spec, disk.claim)) return []
    const holder = [...instances.values()].find((one) => {
      const { name, namespace } = one.metadata
      return namespace === guest.namespace && name !== guest.name && holdsClaim(one, disk.claim)
    })
    if (!holder) return []
    const message = `disk "${disk.name}" is still in use by ${holder.metadata.name}; restart or stop that VM`
    return [{ disk, message }]
  })
}
