/** Maintains a Keelson volume and a PersistentVolumeClaim for each VMDisk. */

import type { Volume } from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { ownerReference } from '../../api-server/index.ts'
import { tenantOf } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import { updateObjectStatus } from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import {
  createClaimer,
  DATA_VOLUMES,
  type DataVolume,
  hold,
  isHeld,
  isInstalled,
} from '../kubevirt/index.ts'
import { createClaimLookup } from '../persistent-volume/index.ts'
import { DISK_PREFIX, VM_DISKS, type VmDisk } from './definition.ts'
import { createDiskDeleter } from './delete.ts'
import { createDiskResizer } from './resize.ts'
import { type ResolvedDiskSource, resolveDiskSource } from './source.ts'
import {
  cdiImportProgress,
  diskReadyCondition,
  diskStatusFields,
  type NotReadyReason,
} from './status.ts'
import { type DiskClass, findClass, STORAGE_CLASSES } from './storage-class.ts'
import { type DiskUser, findCreatingVm, isPendingCloneSource, VM_INSTANCES } from './users.ts'
import { buildVolumeRequest, volumeName } from './volume.ts'

/** A VM that uses a new disk is often applied just before or after it. */
const TOGETHER_MS = 5_000
/** How often it is looked whether what was missing is there. */
const AGAIN_MS = 10_000
/** The same for what is on its way. */
const SOON_MS = 3_000

/** Creates the controller; its keys are "namespace/name". */
export function createVmDiskController(world: ControllerContext): Controller {
  const { api, cluster, now, objects } = world
  const disks = objects<VmDisk>(VM_DISKS)
  const users = objects<DiskUser>(VM_INSTANCES)
  const classes = objects<DiskClass>(STORAGE_CLASSES)
  const claimed = createClaimLookup(world)
  const claim = createClaimer(world)
  const grow = createDiskResizer(world)
  const dispose = createDiskDeleter(world)
  const hasImporter = isInstalled(world, 'datavolumes.cdi.kubevirt.io')

  /** Keys of disks by the names of their volumes. */
  const keys = new Map<string, string>()

  const fillingOf = async (key: string) =>
    cdiImportProgress(await api.get<DataVolume>(DATA_VOLUMES, key))

  const wait = async (
    disk: VmDisk,
    waiting: NotReadyReason,
    againMs = AGAIN_MS,
  ): Promise<number> => {
    await updateObjectStatus(world, VM_DISKS, disk, [
      { type: 'Ready', status: 'False', ...waiting },
    ])

    return againMs
  }

  /** Creates the volume, unless it is created with a VM. */
  async function make(disk: VmDisk, beginning: ResolvedDiskSource): Promise<number | undefined> {
    const found = findClass(disk.spec.storageClass, classes.all())
    if (typeof found === 'string') return wait(disk, { reason: 'NoClass', message: found })

    if (beginning.as === 'Missing') {
      return wait(disk, { reason: 'SourceMissing', message: beginning.message })
    }

    const { creationTimestamp = '', name, namespace = '', uid = '' } = disk.metadata
    const kubernetes = { kind: VM_DISKS.kind, namespace, name, uid }
    const owner = { tenant: tenantOf(namespace), kubernetes }
    const wanted = buildVolumeRequest(disk, found)
    if (beginning.as === 'Copy') {
      const importing = beginning.claim && (await fillingOf(beginning.claim))
      if (importing) return wait(disk, { reason: 'SourceNotReady', message: importing })

      const { replicas, sizeBytes, storageClass } = wanted.spec
      const copy = { volume: beginning.volume.meta!.name, name: wanted.name }
      const like = { replicas, sizeBytes, storageClass }
      await cluster.api.volumes.cloneVolume({ ...copy, ...owner, ...like }).catch(async (error) => {
        if (!isCode(error, 'ALREADY_EXISTS')) throw error

        // The watch may not have delivered the clone of an earlier pass yet.
        const { volume } = await cluster.api.volumes.getVolume({ name: wanted.name })
        if (volume?.meta?.kubernetes?.uid !== uid) throw error
      })

      return undefined
    }

    const maker = isPendingCloneSource(disk, disks.all().values())
      ? undefined
      : findCreatingVm(disk, users.all().values(), cluster.virtualMachines.all())
    if (maker) {
      const message = `the disk is created together with VMInstance "${maker.metadata.name}"`
      return wait(disk, { reason: 'WaitsForMachine', message })
    }

    const earlyMs = Date.parse(creationTimestamp) + TOGETHER_MS - now()
    if (earlyMs > 0) return earlyMs

    await cluster.api.volumes.createVolume({ ...wanted, ...owner, omitReport: true })
    return undefined
  }

  /** Reconciles the volume's claim and size, and reports its status. */
  async function tend(disk: VmDisk, volume: Volume, beginning: ResolvedDiskSource) {
    const { name, namespace = '' } = disk.metadata
    const isFilled = beginning.as !== 'Fill'
    if (!isFilled && !(await hasImporter())) {
      return wait(disk, {
        reason: 'NoImporter',
        message:
          'cannot populate the disk: install CDI, the Containerized Data Importer of KubeVirt',
      })
    }

    const claimName = `${DISK_PREFIX}${name}`
    const found = findClass(disk.spec.storageClass, classes.all())
    const claimProblem = await claim(volume, {
      namespace,
      name: claimName,
      storageClass: typeof found === 'string' ? disk.spec.storageClass : found.metadata.name,
      owner: [ownerReference(VM_DISKS, disk)],
      ...(beginning.as === 'Fill' && { fill: beginning.with }),
    })

    const growing = await grow(disk, volume)
    const filling = isFilled ? undefined : await fillingOf(`${namespace}/${claimName}`)
    const waiting =
      (claimProblem && { reason: 'NoClaim', message: claimProblem }) ||
      (growing && { reason: 'Growing', message: growing }) ||
      (filling && { reason: 'Filling', message: filling }) ||
      undefined

    await updateObjectStatus(
      world,
      VM_DISKS,
      disk,
      [diskReadyCondition(volume, waiting)],
      diskStatusFields(volume),
    )

    return waiting && SOON_MS
  }

  return {
    name: VM_DISKS.plural,
    follow(look) {
      disks.onChange((key) => {
        const disk = disks.all().get(key)
        if (disk) keys.set(volumeName(disk), key)

        look(key)
      })
      cluster.volumes.onChange((name) => {
        const key = keys.get(name)
        if (key) look(key)
      })
      users.onChange((key) => {
        const [namespace] = key.split('/')
        for (const { name } of users.all().get(key)?.spec.disks ?? []) look(`${namespace}/${name}`)
      })
    },
    async reconcile(key) {
      await Promise.all([users.listed, classes.listed])
      const disk = disks.all().get(key)
      if (!disk) return undefined

      const volume = cluster.volumes.all().get(volumeName(disk))
      if (disk.metadata.deletionTimestamp) return dispose(disk, volume)

      if (!isHeld(disk)) {
        await hold(api, VM_DISKS, disk)
        return undefined
      }

      // An import from the disk's original source would overwrite the restored data.
      const isRestored = volume?.meta?.kubernetes?.uid === ''
      const beginning: ResolvedDiskSource = isRestored
        ? { as: 'Blank' }
        : resolveDiskSource(disk, claimed())

      try {
        return volume ? await tend(disk, volume, beginning) : await make(disk, beginning)
      } catch (error) {
        const { details, message } = KeelsonError.from(error)
        await wait(disk, { reason: 'Refused', message: [message, ...details].join('; ') })
        throw error
      }
    },
  }
}
