/** Finds disks in a node's last inventory, and the pools that they back. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  type DiskFacts,
  formatSize,
  type HealthFacts,
  isFile,
  type PartHealth,
  type PhysicalDisk,
  type StoragePool,
} from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { findNode } from '../../common/lookup.ts'

/** A node's disks, sorted by kernel name; undefined if not reported. */
export function disksOf(state: StateView, node: string): readonly PhysicalDisk[] | undefined {
  const section = state.inventory.get(`${node}/disks`)
  return (section?.facts as DiskFacts | undefined)?.disks
}

/** The health of a node's disks, by disk UID. */
export function diskHealthOf(state: StateView, node: string): ReadonlyMap<string, PartHealth> {
  const facts = state.inventory.get(`${node}/health`)?.facts as HealthFacts | undefined
  return new Map(facts?.disks.map((health) => [health.id, health]))
}

/** Whether the text is the disk's device path, udev link, serial number, WWID or UID. */
export function diskMatchesName(disk: PhysicalDisk, text: string): boolean {
  const kernelNames = [disk.kernelName, ...disk.paths.map(({ kernelName }) => kernelName)]
  return (
    kernelNames.some((name) => text === `/dev/${name}`) ||
    disk.links.includes(text) ||
    [disk.serial, disk.wwid, disk.uid].includes(text)
  )
}

/** Resolves a disk reference, including a bare kernel name; NOT_FOUND lists the existing disks. */
export function findDisk(state: StateView, node: string, text: string): PhysicalDisk {
  findNode(state, node)
  const disks = disksOf(state, node)
  if (!disks) {
    throw new KeelsonError('FAILED_PRECONDITION', `node "${node}" has not reported its disks yet`)
  }

  const disk = disks.find(
    (candidate) => candidate.kernelName === text || diskMatchesName(candidate, text),
  )
  if (disk) return disk
  throw new KeelsonError('NOT_FOUND', `node "${node}" has no disk "${text}"`, {
    details: [`its disks: ${disks.map(({ kernelName }) => kernelName).join(', ') || 'none'}`],
  })
}

/** Describes a disk for a message, such as "Samsung PM9A3, 3.5 TiB, serial S64…". */
export function describeDisk({ model, serial, sizeBytes, vendor }: PhysicalDisk): string {
  const name = [vendor, model].filter((word) => word !== undefined && word !== '').join(' ')
  return [name, sizeBytes && formatSize(sizeBytes), serial && `serial ${serial}`]
    .filter(Boolean)
    .join(', ')
}

/** The sorted IDs of the pools that a disk backs. */
export function poolsOnDisk(state: StateView, node: string, disk: PhysicalDisk): string[] {
  const nodeDisks = disksOf(state, node) ?? []
  return [...state.nodeIndex.poolsOn(node)]
    .filter((id) => diskBacksPool(disk, state.pools.get(id)!, nodeDisks))
    .sort()
}

/**
 * Whether the pool was created from the disk, or has its volume group or directory on it. The disks
 * of a pre-existing zpool are unknown.
 */
export function diskBacksPool(
  disk: PhysicalDisk,
  { spec }: StoragePool,
  nodeDisks: readonly PhysicalDisk[],
): boolean {
  const { disks, kind, path } = spec
  if (disks) return disks.some((name) => diskMatchesName(disk, name))

  // A directory is on the disk whose mount point is the closest one above it.
  if (isFile(kind)) {
    const mount = enclosingMount(disk, path)
    return mount !== '' && mount === deepestEnclosingMount(nodeDisks, path)
  }

  // An LVM pool's path starts with its volume group, which holds the disk or one of its partitions.
  const [volumeGroup] = path.split('/')
  return (
    kind.startsWith('LVM') &&
    [disk, ...disk.partitions].some(({ holders }) =>
      holders.some((holder) => holder.kind === 'LVM' && holder.name === volumeGroup),
    )
  )
}

/** The disk's longest mount point that contains `path`; empty if there is none. */
function enclosingMount({ mountPoint, partitions }: PhysicalDisk, path: string): string {
  const enclosing = [mountPoint, ...partitions.map((partition) => partition.mountPoint)].filter(
    (mount): mount is string => mount !== undefined && isInside(path, mount),
  )

  return enclosing.sort((a, b) => b.length - a.length)[0] ?? ''
}

function deepestEnclosingMount(disks: readonly PhysicalDisk[], path: string): string {
  const mounts = disks.map((disk) => enclosingMount(disk, path))
  return mounts.sort((a, b) => b.length - a.length)[0] ?? ''
}

function isInside(path: string, mount: string): boolean {
  return mount === '/' || path === mount || path.startsWith(`${mount}/`)
}
