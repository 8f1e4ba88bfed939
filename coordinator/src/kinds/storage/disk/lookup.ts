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

/** Verdicts on the disks of a node, by uid. */
export function diskHealthOf(state: StateView, node: string): ReadonlyMap<string, PartHealth> {
  const facts = state.inventory.get(`${node}/health`)?.facts as HealthFacts | undefined
  return new Map(facts?.disks.map((health) => [health.id, health]))
}

/** Whether the text is a path, a link or the serial of the disk. */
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
  const known = disksOf(state, node)
  if (!known) {
    throw new KeelsonError('FAILED_PRECONDITION', `node "${node}" has not reported its disks yet`)
  }

  const disk = known.find((one) => one.kernelName === text || diskMatchesName(one, text))
  if (disk) return disk
  throw new KeelsonError('NOT_FOUND', `node "${node}" has no disk "${text}"`, {
    details: [`its disks: ${known.map(({ kernelName }) => kernelName).join(', ') || 'none'}`],
  })
}

/** "Samsung PM9A3, 3.5 TiB, serial S64…". */
export function describeDisk({ model, serial, sizeBytes, vendor }: PhysicalDisk): string {
  const name = [vendor, model].filter((word) => word !== undefined && word !== '').join(' ')
  return [name, sizeBytes && formatSize(sizeBytes), serial && `serial ${serial}`]
    .filter(Boolean)
    .join(', ')
}

/** Ids of the pools that lie on a disk, sorted. */
export function poolsOnDisk(state: StateView, node: string, disk: PhysicalDisk): string[] {
  const all = disksOf(state, node) ?? []
  return [...state.nodeIndex.poolsOn(node)]
    .filter((id) => diskBacksPool(disk, state.pools.get(id)!, all))
    .sort()
}

/**
 * Whether the pool was created from the disk, or has its volume group or directory on it. The disks
 * of a pre-existing zpool are unknown.
 */
export function diskBacksPool(
  disk: PhysicalDisk,
  { spec }: StoragePool,
  all: readonly PhysicalDisk[],
): boolean {
  const { disks, kind, path } = spec
  if (disks) return disks.some((one) => diskMatchesName(disk, one))

  if (isFile(kind)) {
    return mountAround(disk, path) !== '' && mountAround(disk, path) === nearest(all, path)
  }

  const [group] = path.split('/')
  return (
    kind.startsWith('LVM') &&
    [disk, ...disk.partitions].some(({ holders }) =>
      holders.some((holder) => holder.kind === 'LVM' && holder.name === group),
    )
  )
}

/** The longest mount point of the disk that a directory is in; empty for none. */
function mountAround({ mountPoint, partitions }: PhysicalDisk, path: string): string {
  const around = [mountPoint, ...partitions.map((partition) => partition.mountPoint)].filter(
    (mount): mount is string => mount !== undefined && isInside(path, mount),
  )

  return around.sort((a, b) => b.length - a.length)[0] ?? ''
}

function nearest(disks: readonly PhysicalDisk[], path: string): string {
  const mounts = disks.map((disk) => mountAround(disk, path))
  return mounts.sort((a, b) => b.length - a.length)[0] ?? ''
}

function isInside(path: string, mount: string): boolean {
  return mount === '/' || path === mount || path.startsWith(`${mount}/`)
}
