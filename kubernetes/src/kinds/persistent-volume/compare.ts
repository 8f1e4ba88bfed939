/** Finds mismatches between Keelson volumes and PersistentVolumes, for `keelson cluster verify`. */
import type { Violation, Volume } from '@keelson/shared/api'
import { claimOf } from '../../cluster/index.ts'
import { handleOf, type PersistentVolume } from './objects.ts'

/** Rule that all of them break. */
const RULE = 'kubernetes-agrees'

/** What one side has and the other does not, and what two objects claim for themselves. */
export function findVolumeMismatches(
  volumes: ReadonlyMap<string, Volume>,
  objects: ReadonlyMap<string, PersistentVolume>,
): readonly Violation[] {
  const names = new Map<string, string>()
  const found: Violation[] = []
  const tell = (subject: string, message: string) => found.push({ rule: RULE, subject, message })
  for (const [name, object] of objects) {
    const handle = handleOf(object)
    if (handle === undefined) continue

    const other = names.get(handle)
    if (other !== undefined) {
      tell(`persistentvolume/${name}`, `volume "${handle}" is also used by ${other}`)
    } else {
      names.set(handle, name)
    }

    if (!volumes.has(handle)) tell(`persistentvolume/${name}`, `Keelson has no volume "${handle}"`)
  }

  for (const [name, volume] of volumes) {
    const claim = claimOf(volume)
    if (claim !== undefined && !names.has(name) && !volume.meta!.deletionRequestedAt) {
      tell(`volume/${name}`, `Kubernetes has no PersistentVolume for this volume of claim ${claim}`)
    }
  }

  return found
}
