/**
 * Keeps the device path of migrated volumes. Their storage has another name, so a relative symlink
 * leads from the volume's name to the link that the storage driver maintains.
 */
import { readdir, readlink, rm, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { type DesiredReplica, isStorageName } from '@keelson/shared/model'
import { makePublicDirectory } from '../pools/index.ts'

/**
 * Returns a function that keeps one symlink in `directory` for each migrated volume, from the
 * volume's own name (its alias) to the name of its new storage. Calls must not overlap.
 */
export function createAliasLinker(
  directory: string,
): (replicas: readonly DesiredReplica[]) => Promise<void> {
  let appliedLinksJson: string | undefined

  return async (replicas) => {
    const linksToCreate = aliasesOf(replicas)
    const desiredLinksJson = JSON.stringify([...linksToCreate])
    if (desiredLinksJson === appliedLinksJson) return

    // If this update fails halfway, the next call must not be skipped.
    appliedLinksJson = undefined
    await makePublicDirectory(directory)

    // A correct link need not be created again. Any other link to a storage name is an outdated
    // alias and is removed, as is any entry that occupies the name of a new alias.
    for (const name of await readdir(directory)) {
      const target = await readlink(join(directory, name)).catch(() => '')
      const isCorrectLink = target === linksToCreate.get(name)
      if (isCorrectLink) {
        linksToCreate.delete(name)
      } else if (isStorageName(target) || linksToCreate.has(name)) {
        await rm(join(directory, name), { force: true })
      }
    }

    for (const [name, target] of linksToCreate) await symlink(target, join(directory, name))
    appliedLinksJson = desiredLinksJson
  }
}

/**
 * Returns the symlinks that migrated volumes need, as a map from link name to target. A migration
 * stores a volume under a new name, such as "migrated-<id>" for the volume "db". The link from "db"
 * (the alias) to that name keeps the volume's device path working.
 */
function aliasesOf(replicas: readonly DesiredReplica[]): Map<string, string> {
  const aliases = new Map<string, string>()
  for (const { alias, intent, volume } of replicas) {
    if (alias !== undefined && intent === 'Present') aliases.set(alias, volume)
  }

  // Omit an alias while the replica from before the migration still uses that name for its device.
  for (const { volume } of replicas) aliases.delete(volume)
  return aliases
}
