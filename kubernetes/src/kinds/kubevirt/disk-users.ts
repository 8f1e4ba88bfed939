/**
 * Keeps two guests from writing to one disk. Kubernetes gives a ReadWriteMany claim to any number
 * of pods, and forgets a force-deleted pod while its guest may still run.
 */
import type { Volume } from '@keelson/shared/api'
import { ifFound, isCode } from '@keelson/shared/errors'
import {
  type ApiServer,
  finalizerNamed,
  type KubeObject,
  type ObjectKind,
  PODS,
} from '../../api-server/index.ts'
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

/** Keeps KubeVirt from replacing an instance while two nodes have its disks. */
export const DUAL_ATTACH = finalizerNamed('keelson.io/dual-attach')
/** KubeVirt updates an instance several times as its migration starts. */
const MAX_ATTEMPTS = 5

/** The claims of which a guest with this spec expects to be the only writer. */
export function exclusiveClaims({ domain, volumes = [] }: InstanceSpec): readonly string[] {
  return volumes.flatMap(({ dataVolume, name, persistentVolumeClaim }) => {
    const device = domain?.devices?.disks?.find((one) => one.name === name)
    if (device?.cdrom || device?.disk?.readonly || device?.shareable) return []
    return persistentVolumeClaim?.claimName ?? dataVolume?.name ?? []
  })
}

function ownsClaim(spec: InstanceSpec, claim: string): boolean {
  return exclusiveClaims(spec).includes(claim)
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

interface Pod extends KubeObject {
  readonly spec: {
    readonly volumes?: readonly {
      readonly persistentVolumeClaim?: { readonly claimName: string; readonly readOnly?: boolean }
    }[]
  }
  readonly status?: { readonly phase?: string }
}

/** Whether a pod other than KubeVirt's has the claim for writing, or waits for it. */
function mayWrite({ metadata, spec, status }: Pod, claim: string): boolean {
  if (metadata.labels?.['kubevirt.io']) return false
  if (status?.phase === 'Succeeded' || status?.phase === 'Failed') return false

  return (spec.volumes ?? []).some(
    ({ persistentVolumeClaim: source }) => source?.claimName === claim && !source.readOnly,
  )
}

/** The namespace and name of a volume's claim. A long name does not fit in the volume's labels. */
async function findClaim(api: Pick<ApiServer, 'get'>, volume: Volume): Promise<readonly string[]> {
  const labelled = claimOf(volume)
  if (labelled) return labelled.split('/')

  const object = await api.get<PersistentVolume>(PERSISTENT_VOLUMES, volume.meta!.name)
  const { name = '', namespace = '' } = object?.spec.claimRef ?? {}
  return [namespace, name]
}

/**
 * Returns why a volume must not be attached on a second node, or undefined if it may be. A
 * migrating instance first gets its finalizer: ABORTED if the instance keeps changing.
 */
export async function requestDualAttach(
  api: ApiServer,
  volume: Volume,
): Promise<string | undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await tryDualAttach(api, volume)
    } catch (error) {
      if (!isCode(error, 'ABORTED') || attempt === MAX_ATTEMPTS) throw error
    }
  }
}

async function tryDualAttach(api: ApiServer, volume: Volume): Promise<string | undefined> {
  const [namespace, claim] = await findClaim(api, volume)
  if (!namespace || !claim) return undefined

  const list = async <T extends KubeObject>(kind: ObjectKind): Promise<readonly T[]> =>
    (await ifFound(api.list<T>(kind, { namespace }))) ?? []

  const instances = (await list<KubeVirtVmi>(INSTANCES)).filter((one) => holdsClaim(one, claim))
  const [instance] = instances
  if (instances.length > 1) return `${instances.length} VMs in ${namespace} use it`

  if (instance?.status?.phase === 'Running' && !instance.metadata.deletionTimestamp) {
    const open = (await list<Migration>(MIGRATIONS)).filter((one) => !hasEnded(one))
    if (open.some(({ spec }) => spec.vmiName === instance.metadata.name)) {
      // A pod that waits for the claim on the target node would get it too.
      const rival = (await list<Pod>(PODS)).find((pod) => mayWrite(pod, claim))
      if (rival) return `pod ${namespace}/${rival.metadata.name} would write to it too`

      if (!DUAL_ATTACH.isHeld(instance)) await DUAL_ATTACH.hold(api, INSTANCES, instance)
      return undefined
    }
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
  attachedOn: (disk: GuestDisk) => string | undefined,
): readonly HeldDisk[] {
  return guest.disks.flatMap((disk) => {
    if (disk.isOptical || disk.isReadOnly) return []
    if (seen && ownsClaim(seen.spec.template.spec, disk.claim)) return []

    const holders = [...instances.values()].filter(
      (one) => one.metadata.namespace === guest.namespace && holdsClaim(one, disk.claim),
    )

    const other = holders.find(({ metadata }) => metadata.name !== guest.name)
    if (other) {
      const message = `disk "${disk.name}" is still in use by ${other.metadata.name}; restart or stop that VM`
      return [{ disk, message }]
    }

    // A force-deleted guest has no instance, but its disks stay attached until its QEMU has exited.
    const isHotplug = holders.length === 0 && instances.has(`${guest.namespace}/${guest.name}`)
    const node = isHotplug && attachedOn(disk)
    if (!node) return []

    const message = `disk "${disk.name}" is still in use on ${node}, by a pod or a deleted guest`
    return [{ disk, message }]
  })
}
