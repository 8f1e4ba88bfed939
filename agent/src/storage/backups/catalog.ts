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

/** A layer needs all layers below it, and a manifest the top layer of each disk. */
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

/** The defect of each backup that has a manifest, given those of single snapshots by their ID. */
export function defectsOfBackups(
  snapshots: readonly ResticSnapshot[],
  defects: ReadonlyMap<string, Defect>,
): Map<string, Defect | undefined> {
  const stored = new Set(snapshots.map(({ id }) => id))

  function defectOf(manifest: ResticSnapshot): Defect | undefined {
    const found = [...withNeeded(snapshots, new Set([manifest]))]
      .flatMap((one) => [one.id, ...tagValues(one, 'needs=')])
      .map((id) => (stored.has(id) ? defects.get(id) : 'Missing'))

    return (['Invalid', 'Corrupt', 'Missing'] as const).find((defect) => found.includes(defect))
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
  const own = new Set(snapshots.filter((one) => backups.includes(backupOf(one))))
  const candidates = withNeeded(snapshots, own)
  const kept = withNeeded(snapshots, new Set(snapshots.filter((one) => !candidates.has(one))))
  const unused = [...candidates].filter((one) => !kept.has(one))
  const stages = [
    unused.filter((one) => one.file === MANIFEST_FILE),
    unused.filter((one) => !own.has(one)),
    unused.filter((one) => own.has(one) && one.file !== MANIFEST_FILE),
  ]

  return stages.map((stage) => stage.map(({ id }) => id))
}

function withNeeded(
  snapshots: readonly ResticSnapshot[],
  roots: ReadonlySet<ResticSnapshot>,
): Set<ResticSnapshot> {
  const byId = new Map(snapshots.map((one) => [one.id, one]))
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
