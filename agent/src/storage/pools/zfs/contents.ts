/** Classifies a ZFS pool's datasets as volumes, snapshots, trash or unmanaged. Pure. */
import { KeelsonError } from '@keelson/shared/errors'
import type { PoolConfig } from '../driver.ts'
import type { Dataset } from './dataset.ts'
import { baseOf, parseSnapshotName, parseVolumeName } from './names.ts'

/** A volume of ours, whatever state it is in. */
export interface StoredVolume {
  readonly uid: string
  readonly dataset: Dataset
}

/** A snapshot of ours. After its volume's removal it may hang on another one's dataset. */
export interface StoredSnapshot {
  readonly uid: string
  readonly dataset: Dataset
}

/** Something on its way out. */
export interface TrashItem {
  readonly dataset: Dataset
  /** Epoch milliseconds. */
  readonly removedAt: number
}

/** Everything below the dataset of a pool, which is `base`. */
export interface ZfsPoolContents {
  readonly base: Dataset
  readonly volumes: readonly StoredVolume[]
  readonly snapshots: readonly StoredSnapshot[]
  readonly trash: readonly TrashItem[]
  /** Emptied volumes that some snapshot still needs. */
  readonly husks: readonly Dataset[]
  /** Names below the pool's path. */
  readonly orphans: readonly string[]
  /** All of it, as listed. */
  readonly datasets: readonly Dataset[]
}

/**
 * Classifies a pool's datasets, including its root. Throws FAILED_PRECONDITION if the root belongs
 * to another pool; undefined if it is missing or unowned.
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
  const foreign: string[] = []

  const visit = (dataset: Dataset) => {
    if (foreign.some((name) => isInside(dataset.name, name))) return

    const [volumeName = '', snapshotName] = dataset.name.slice(baseName.length + 1).split('@')
    const isSnapshot = snapshotName !== undefined
    const said = isSnapshot ? parseSnapshotName(snapshotName) : parseVolumeName(volumeName)
    const mark = isSnapshot ? dataset.marks.snapshot : dataset.marks.volume
    const isOurs = mark !== undefined && (said?.uid ?? mark) === mark
    if (said === undefined || !isOurs) foreign.push(dataset.name)
    else if (said.state === 'husk') husks.push(dataset)
    else if (said.state === 'trash') trash.push({ dataset, removedAt: said.removedAt })
    else (isSnapshot ? snapshots : volumes).push({ uid: said.uid, dataset })
  }

  for (const dataset of datasets) {
    if (dataset !== base) visit(dataset)
  }

  const orphans = foreign.map((name) => name.slice(pool.path.length + 1)).sort()
  return { base, volumes, snapshots, trash, husks, orphans, datasets }
}

function checkOwner(pool: PoolConfig, base: Dataset): void {
  const { pool: uid, cluster, name, kind } = base.marks

  const refuse = (problem: string) => {
    throw new KeelsonError('FAILED_PRECONDITION', `dataset ${base.name} ${problem}`)
  }

  if (uid !== pool.uid || cluster !== pool.clusterId) {
    refuse(`belongs to pool ${name} (${uid}) of cluster ${cluster}`)
  }

  if (kind !== pool.kind) refuse(`is of kind ${kind}, not ${pool.kind}`)
}

function isInside(name: string, ancestor: string): boolean {
  return name.startsWith(`${ancestor}/`) || name.startsWith(`${ancestor}@`)
}

/** Snapshots hanging on a dataset, foreign ones included, oldest first. */
export function snapshotsOn(contents: ZfsPoolContents, name: string): Dataset[] {
  return contents.datasets
    .filter((dataset) => dataset.name.startsWith(`${name}@`))
    .sort((a, b) => a.createdTxg - b.createdTxg)
}

/** Volumes of ours that are clones of a snapshot, wanted ones first. */
export function findSnapshotClones(contents: ZfsPoolContents, snapshotName: string): Dataset[] {
  const removed = contents.trash.map((item) => item.dataset)
  return [
    ...contents.volumes.map((volume) => volume.dataset),
    ...removed,
    ...contents.husks,
  ].filter((dataset) => dataset.origin === snapshotName)
}
