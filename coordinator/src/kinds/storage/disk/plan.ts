/**
 * Plans what creating a pool does to each disk, from the node's last inventory. This gives early
 * errors and a preview; the agent checks again before it writes.
 */
import {
  describeHealth,
  isFailing,
  isFile,
  type PhysicalDisk,
  type StoragePoolSpec,
} from '@keelson/shared/model'
import { poolId, type StateView } from '../../../state/index.ts'
import type { DiskPlan } from '../../common/command.ts'
import { describeDisk, diskHealthOf, diskMatchesName, disksOf } from './lookup.ts'

/**
 * Previews the creation of a pool. For each disk in its spec, in order, returns either
 * what would be done to the disk (`action`), or why it cannot be used (`problem`).
 */
export function planDisks(state: StateView, poolName: string, spec: StoragePoolSpec): DiskPlan[] {
  const { disks = [], node } = spec
  const inventory = disksOf(state, node)
  const healthByUid = diskHealthOf(state, node)
  const resolvedDisks = disks.map((requested) =>
    inventory?.find((disk) => diskMatchesName(disk, requested)),
  )

  return disks.map((requested, index) => {
    const disk = resolvedDisks[index]
    if (!disk) {
      const problem = inventory
        ? `${node} has no such disk`
        : `${node} has not reported its disks yet`

      return {
        disk: requested,
        path: requested,
        description: '',
        sizeBytes: 0,
        action: '',
        problem,
      }
    }

    const isDuplicate = resolvedDisks.indexOf(disk) < index
    const owner = otherPoolOf(state, disk, poolName, spec)

    let problem: string
    if (isDuplicate) problem = 'is named twice'
    else if (owner !== undefined) problem = `is part of pool ${owner}`
    else problem = whyDiskUnusable(disk, spec.wipe === true)

    const diskHealth = healthByUid.get(disk.uid)
    const warning =
      diskHealth && isFailing(diskHealth)
        ? `; nothing will be placed there, because it is ${describeHealth(diskHealth)}`
        : ''

    return {
      disk: requested,
      path: stablePath(disk),
      description: describeDisk(disk),
      sizeBytes: disk.sizeBytes ?? 0,
      action: problem === '' ? `${plannedDiskAction(disk, spec)}${warning}` : '',
      problem,
    }
  })
}

/** udev derives this link from the disk's contents, so it changes when a pool takes the disk. */
const PHYSICAL_VOLUME_LINK = '/by-id/lvm-pv-uuid-'

/**
 * The disk's /dev/disk/by-id link, which survives reboots, or else its kernel device path. LVM's
 * own by-id link is skipped, because it changes when the disk is wiped.
 */
export function stablePath({
  kernelName,
  links,
}: Pick<PhysicalDisk, 'kernelName' | 'links'>): string {
  const byId = links.find(
    (link) => link.includes('/by-id/') && !link.includes(PHYSICAL_VOLUME_LINK),
  )

  return byId ?? `/dev/${kernelName}`
}

/** The ID of a pool on the node, other than the pool `name`, whose spec lists the disk. */
function otherPoolOf(
  state: StateView,
  disk: PhysicalDisk,
  name: string,
  { node }: StoragePoolSpec,
): string | undefined {
  const ownId = poolId(node, name)
  return [...state.nodeIndex.poolsOn(node)]
    .sort()
    .find(
      (id) =>
        id !== ownId &&
        state.pools.get(id)?.spec.disks?.some((diskName) => diskMatchesName(disk, diskName)),
    )
}

/** A disk's current use, as the end of a sentence about it; empty if unused. */
export function describeDiskUse({ holders, mountPoint, partitions, usage }: PhysicalDisk): string {
  if (mountPoint !== undefined) return `is mounted at ${mountPoint}`

  const mounted = partitions.find((partition) => partition.mountPoint !== undefined)
  if (mounted) return `has a partition that is mounted at ${mounted.mountPoint}`

  const [holder] = [...holders, ...partitions.flatMap((partition) => partition.holders)]
  if (holder) return `is in use by ${holder.kind} ${holder.name}`
  return usage === 'OS' ? 'has the operating system on it' : ''
}

/** Why a pool cannot use the disk; empty if it can. `wipe` allows an unused disk with old data. */
export function whyDiskUnusable(disk: PhysicalDisk, wipe: boolean): string {
  const { partitions, readOnly, signature, usage, zoning } = disk
  const use = describeDiskUse(disk)
  if (use !== '') return use

  if (partitions.length > 0) {
    return `has ${partitions.length} partition${partitions.length > 1 ? 's' : ''}; delete them first`
  }

  if (readOnly) return 'is read-only'
  if (zoning === 'HOST_MANAGED') return 'is a zoned disk that does not support random writes'
  if (usage === 'FREE' || wipe) return ''
  if (usage === undefined) return 'could not be examined; use wipe to take it anyway'
  return `is not empty: it contains ${signature || usage}, which wipe would destroy`
}

/**
 * Describes what happens to a disk when it joins the pool, as in "loses ext4, then becomes a
 * physical volume of vg0". Empty for a file pool.
 */
export function plannedDiskAction(
  { signature, usage }: PhysicalDisk,
  { encryption, kind, path }: StoragePoolSpec,
): string {
  const [group = ''] = path.split('/')
  const role = kind.startsWith('ZFS') ? 'part of ZFS pool' : 'a physical volume of'
  const dataLoss = usage === 'FREE' ? '' : `loses ${signature || 'its contents'}, then `
  const encrypted = encryption ? 'gets encrypted and ' : ''
  return isFile(kind) ? '' : `${dataLoss}${encrypted}becomes ${role} ${group}`
}
