/** Classifies a ZFS pool's datasets as volumes, snapshots, trash or unmanaged. Pure. */
import { KeelsonError } from '@keelson/shared/errors'
import { isOwnedBy } from '../checks.ts'
import type { PoolConfig } from '../driver.ts'
import type { Dataset } from './dataset.ts'
import { baseOf, parseSnapshotName, parseVolumeName } from './names.ts'

/** A managed volume that has not been deleted. */
export interface StoredVolume {
  readonly uid: string
  readonly dataset: Dataset
}

/** A managed snapshot. After its volume is deleted, `zfs promote` may move it to a clone. */
export interface StoredSnapshot {
  readonly uid: string
  readonly dataset: Dataset
}

/** A deleted volume or snapshot. */
export interface TrashItem {
  readonly dataset: Dataset
  /** Epoch milliseconds. */
  readonly removedAt: number
}

/** A pool's root dataset, `base`, and everything below it. */
export interface ZfsPoolContents {
  readonly base: Dataset
  readonly volumes: readonly StoredVolume[]
  readonly snapshots: readonly StoredSnapshot[]
  readonly trash: readonly TrashItem[]
  /** Deleted volumes that were rolled back, and remain only because they have snapshots. */
  readonly husks: readonly Dataset[]
  /** Unmanaged datasets, relative to the pool's path. */
  readonly orphans: readonly string[]
  /** All listed datasets, including `base`. */
  readonly datasets: readonly Dataset[]
}

/**
 * Sorts the datasets below a pool's base dataset into volumes, snapshots, trash, `husks` (deleted
 * volumes kept only for their snapshots) and `orphans` (datasets that Keelson does not manage).
 *
 * Returns undefined if the base is missing or belongs to no pool. Throws FAILED_PRECONDITION if it
 * belongs to another pool.
 */
export function classifyDatasets(
  pool: PoolConfig,
  datasets: readonly Dataset[],
): ZfsPoolContents | undefined {
  const baseName = baseOf(pool)
  const base = datasets.find((dataset) => dataset.name === baseName)
  if (base?.marks.pool === undefined) return undefined

  checkOwner(pool, base)

  const volumes: StoredVolume[] = []
  const snapshots: StoredSnapshot[] = []
  const trash: TrashItem[] = []
  const husks: Dataset[] = []
  const unmanaged: string[] = []

  for (const dataset of datasets) {
    if (dataset === base) continue

    // Report only the topmost unmanaged dataset, not its children and snapshots.
    if (unmanaged.some((name) => isInside(dataset.name, name))) continue

    // A dataset is named "<base>/<volume>" or "<base>/<volume>@<snapshot>".
    const [volumeName = '', snapshotName] = dataset.name.slice(baseName.length + 1).split('@')
    const isSnapshot = snapshotName !== undefined
    const parsed = isSnapshot ? parseSnapshotName(snapshotName) : parseVolumeName(volumeName)

    // A managed dataset has a UID in its ZFS user properties (`marks`). If its name contains a UID
    // too, the two must agree.
    const uidProperty = isSnapshot ? dataset.marks.snapshot : dataset.marks.volume
    const matchesName = parsed?.uid === undefined || parsed.uid === uidProperty
    const isManaged = uidProperty !== undefined && matchesName

    if (parsed === undefined || !isManaged) unmanaged.push(dataset.name)
    else if (parsed.state === 'husk') husks.push(dataset)
    else if (parsed.state === 'trash') trash.push({ dataset, removedAt: parsed.removedAt })
    else if (isSnapshot) snapshots.push({ uid: parsed.uid, dataset })
    else volumes.push({ uid: parsed.uid, dataset })
  }

  // Orphans are named relative to the pool's path.
  const orphans = unmanaged.map((name) => name.slice(pool.path.length + 1)).sort()
  return { base, volumes, snapshots, trash, husks, orphans, datasets }
}

/**
 * Throws FAILED_PRECONDITION unless the base dataset's user properties name this pool, cluster and
 * kind.
 */
function checkOwner(pool: PoolConfig, base: Dataset): void {
  const { pool: uid, cluster, name, kind } = base.marks

  const refuse = (problem: string) => {
    throw new KeelsonError('FAILED_PRECONDITION', `dataset ${base.name} ${problem}`)
  }

  if (!isOwnedBy(pool, uid, cluster)) {
    refuse(`belongs to pool ${name} (${uid}) of cluster ${cluster}`)
  }

  if (kind !== pool.kind) refuse(`is of kind ${kind}, not ${pool.kind}`)
}

/** Whether the dataset `name` is a descendant or a snapshot of the dataset `ancestor`. */
function isInside(name: string, ancestor: string): boolean {
  return name.startsWith(`${ancestor}/`) || name.startsWith(`${ancestor}@`)
}

/** A dataset's snapshots, including unmanaged ones, oldest first. */
export function snapshotsOn(contents: ZfsPoolContents, name: string): Dataset[] {
  return contents.datasets
    .filter((dataset) => dataset.name.startsWith(`${name}@`))
    .sort((a, b) => a.createdTxg - b.createdTxg)
}

/**
 * The managed clones of a snapshot: live volumes first, then volumes in the trash, then `husks`
 * (deleted volumes kept only for their snapshots).
 */
export function findSnapshotClones(contents: ZfsPoolContents, snapshotName: string): Dataset[] {
  const removed = contents.trash.map((item) => item.dataset)
  return [
    ...contents.volumes.map((volume) => volume.dataset),
    ...removed,
    ...contents.husks,
  ].filter((dataset) => dataset.origin === snapshotName)
}
