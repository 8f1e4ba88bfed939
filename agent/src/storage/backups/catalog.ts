/**
 * Names and tags the restic snapshots that make up a backup, and plans their deletion. Tags name
 * each snapshot's backup and the layers (full or incremental qcow2 images) it needs, so one listing
 * shows what can be deleted.
 */
import type { BackupLayer } from '@keelson/shared/backup-format'
import type { Defect, ResticSnapshot } from '@keelson/shared/restic'

/** The file name of every manifest. */
export const MANIFEST_FILE = 'manifest.json'

/** The file name of the layer at a position in its chain. */
export function layerFile(index: number): string {
  return `${index}.qcow2`
}

/**
 * The restic tags of a stored file: the backup that it belongs to, and the layers (qcow2 images)
 * that it depends on. A layer needs all layers below it, and a manifest each disk's top layer.
 */
export function tagsFor(backup: string, needs: readonly BackupLayer[]): string[] {
  return [`backup=${backup}`, ...needs.map(({ id }) => `needs=${id}`)]
}

/** The UID of the backup that stored a snapshot; empty for a foreign snapshot. */
export function backupOf(snapshot: ResticSnapshot): string {
  return tagValues(snapshot, 'backup=')[0] ?? ''
}

/** The UIDs of the backups that have a manifest. */
export function committedBackups(snapshots: readonly ResticSnapshot[]): Set<string> {
  return new Set(snapshots.filter(({ file }) => file === MANIFEST_FILE).map(backupOf))
}

/**
 * Maps each backup that has a manifest to its defect, or to undefined if it is intact. A backup
 * inherits the defects of all restic snapshots that it depends on. `defects` is by snapshot ID.
 */
export function defectsOfBackups(
  snapshots: readonly ResticSnapshot[],
  defects: ReadonlyMap<string, Defect>,
): Map<string, Defect | undefined> {
  const storedIds = new Set(snapshots.map(({ id }) => id))

  /** The defect of a backup's manifest or of any disk image that it needs; undefined if intact. */
  function defectOf(manifest: ResticSnapshot): Defect | undefined {
    // The `needs=` tags also name snapshots that are gone from the repository.
    const chain = [...withDependencies(snapshots, new Set([manifest]))]
    const neededIds = chain.flatMap((snapshot) => [snapshot.id, ...tagValues(snapshot, 'needs=')])
    const chainDefects = neededIds.map((id) => (storedIds.has(id) ? defects.get(id) : 'Missing'))

    const defectsByPriority = ['Invalid', 'Corrupt', 'Missing'] as const
    return defectsByPriority.find((defect) => chainDefects.includes(defect))
  }

  // A backup can have several manifests, because an interrupted commit leaves a truncated one. The
  // newest comes last, so its entry replaces the others in the map.
  const manifests = snapshots.filter(({ file }) => file === MANIFEST_FILE)
  return new Map(manifests.map((manifest) => [backupOf(manifest), defectOf(manifest)]))
}

/**
 * Returns the IDs of the restic snapshots to forget when deleting `backups`, in three stages that
 * must run in order. Layers (qcow2 images) that any other backup builds on are kept.
 */
export function planDeletion(
  snapshots: readonly ResticSnapshot[],
  backups: readonly string[],
): string[][] {
  // Candidates for deletion are the backups' own snapshots and the older layers that they build on.
  const ownSnapshots = new Set(snapshots.filter((snapshot) => backups.includes(backupOf(snapshot))))
  const candidates = withDependencies(snapshots, ownSnapshots)

  // Keep the candidates that any other snapshot depends on.
  const otherSnapshots = new Set(snapshots.filter((snapshot) => !candidates.has(snapshot)))
  const stillNeeded = withDependencies(snapshots, otherSnapshots)

  const unused = [...candidates].filter((snapshot) => !stillNeeded.has(snapshot))

  const stages = [
    // Manifests go first, so that an interruption leaves no listed backup without its layers.
    unused.filter((snapshot) => snapshot.file === MANIFEST_FILE),
    // Then the older layers that only these backups still needed.
    unused.filter((snapshot) => !ownSnapshots.has(snapshot)),
    // The backups' own layers go last, because a retry finds the older layers through their tags.
    unused.filter((snapshot) => ownSnapshots.has(snapshot) && snapshot.file !== MANIFEST_FILE),
  ]

  return stages.map((stage) => stage.map(({ id }) => id))
}

/**
 * Returns the restic snapshots in `roots`, plus all that they depend on, directly or indirectly. A
 * snapshot names each dependency, such as the base of an incremental image, in a `needs=<ID>` tag.
 */
function withDependencies(
  snapshots: readonly ResticSnapshot[],
  roots: ReadonlySet<ResticSnapshot>,
): Set<ResticSnapshot> {
  const byId = new Map(snapshots.map((snapshot) => [snapshot.id, snapshot]))
  const reached = new Set(roots)

  // Iterating over a Set also visits the entries that are added during the loop.
  for (const snapshot of reached) {
    for (const id of tagValues(snapshot, 'needs=')) {
      const needed = byId.get(id)
      if (needed) reached.add(needed)
    }
  }

  return reached
}

function tagValues({ tags }: ResticSnapshot, prefix: string): string[] {
  return tags.filter((tag) => tag.startsWith(prefix)).map((tag) => tag.slice(prefix.length))
}
