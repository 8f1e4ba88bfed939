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

/** A layer is tagged as needing all layers below it, and a manifest each disk's top layer. */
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

/** The defect, if any, of each backup that has a manifest. `defects` is by restic snapshot ID. */
export function defectsOfBackups(
  snapshots: readonly ResticSnapshot[],
  defects: ReadonlyMap<string, Defect>,
): Map<string, Defect | undefined> {
  const storedIds = new Set(snapshots.map(({ id }) => id))

  function defectOf(manifest: ResticSnapshot): Defect | undefined {
    const chainDefects = [...withDependencies(snapshots, new Set([manifest]))]
      .flatMap((snapshot) => [snapshot.id, ...tagValues(snapshot, 'needs=')])
      .map((id) => (storedIds.has(id) ? defects.get(id) : 'Missing'))

    return (['Invalid', 'Corrupt', 'Missing'] as const).find((defect) =>
      chainDefects.includes(defect),
    )
  }

  // The newest manifest of a backup decides, because an earlier one may be truncated.
  const manifests = snapshots.filter(({ file }) => file === MANIFEST_FILE)
  return new Map(manifests.map((manifest) => [backupOf(manifest), defectOf(manifest)]))
}

/**
 * The snapshots to forget, in three stages. Manifests go first, so that no listed backup lacks a
 * layer. The backups' own layers go last, so that a retry still finds the layers below them.
 */
export function planDeletion(
  snapshots: readonly ResticSnapshot[],
  backups: readonly string[],
): string[][] {
  const requested = new Set(snapshots.filter((snapshot) => backups.includes(backupOf(snapshot))))
  const candidates = withDependencies(snapshots, requested)
  const stillNeeded = withDependencies(
    snapshots,
    new Set(snapshots.filter((snapshot) => !candidates.has(snapshot))),
  )

  const unused = [...candidates].filter((snapshot) => !stillNeeded.has(snapshot))

  const stages = [
    unused.filter((snapshot) => snapshot.file === MANIFEST_FILE),
    unused.filter((snapshot) => !requested.has(snapshot)),
    unused.filter((snapshot) => requested.has(snapshot) && snapshot.file !== MANIFEST_FILE),
  ]

  return stages.map((stage) => stage.map(({ id }) => id))
}

/** The roots, and every snapshot that they need directly or indirectly. */
function withDependencies(
  snapshots: readonly ResticSnapshot[],
  roots: ReadonlySet<ResticSnapshot>,
): Set<ResticSnapshot> {
  const byId = new Map(snapshots.map((snapshot) => [snapshot.id, snapshot]))
  const reached = new Set(roots)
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
