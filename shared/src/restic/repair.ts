/**
 * Makes a damaged restic repository safe to write to. restic never uploads a chunk that its index
 * lists, so lost and corrupt packs have to leave the index first. No stored data is deleted.
 */

import { randomInt } from 'node:crypto'
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { BackupError, isFailure } from './errors.ts'
import { type Damage, inspectRepository, listPacks } from './inspect.ts'
import { readPackIndex } from './pack-index.ts'
import type { ReadDepth } from './read-plan.ts'
import type { Repository } from './repository.ts'
import { listTarget, moveFile } from './target.ts'

/** An unreadable index hides the other damage until it has been rebuilt. */
const MAX_ROUNDS = 3
const LOCK_ATTEMPTS = 5

/** Inspects a repository and repairs it if necessary. Returns whether it had any damage. */
export async function repairRepository(repository: Repository, depth: ReadDepth): Promise<boolean> {
  const { name, options, target } = repository
  const hasIndex = (await listTarget(target, `${name}/index`, options.signal)).length > 0
  if (!hasIndex && (await repository.snapshotIds()).size === 0) return false

  for (let round = 0; round <= MAX_ROUNDS; round++) {
    const damage = await inspectRepository(repository, depth)
    if (!damage) return round > 0
    if (!damage.hasStaleIndex && damage.corruptFiles.length === 0) return true

    await repair(repository, damage)
  }

  throw new BackupError(
    'Damaged',
    `repository ${repository.name} keeps losing data; check the disks of the backup target`,
  )
}

/**
 * Adds the packs that the index lacks, as after the loss of an index file, if snapshots may need
 * them. Returns whether it did so, which takes an exclusive lock.
 */
export async function indexStrayPacks(
  repository: Repository,
  { hasIndexGaps, salvage }: Pick<Damage, 'hasIndexGaps' | 'salvage'>,
): Promise<boolean> {
  // A new index omits truncated packs, whose intact blobs only a repair saves.
  if (!hasIndexGaps || salvage.length > 0) return false

  const { packs } = await readPackIndex(repository)
  if ([...(await listPacks(repository)).keys()].every((id) => packs.has(id))) return false

  await repository.rebuildIndex()
  return true
}

/** Like `prune`. While a damaged snapshot remains, restic frees no space, which is no error. */
export async function pruneDespiteDamage(repository: Repository): Promise<void> {
  try {
    await repository.prune()
  } catch (error) {
    if (!isFailure(error, 'Damaged', 'Other') || !(await repairRepository(repository, 'Sample'))) {
      throw error
    }

    if (!(await inspectRepository(repository, 'Sample'))) await repository.prune()
  }
}

async function repair(repository: Repository, { corruptFiles, salvage }: Damage): Promise<void> {
  const { name, options, target } = repository
  const prefix = join(options.temporaryDirectory ?? tmpdir(), 'salvage-')
  await using directory = await mkdtempDisposable(prefix)

  for (const blob of salvage) {
    await writeFile(join(directory.path, blob), await repository.query(['cat', 'blob', blob]))
  }

  const aside = (path: string): string => `${name}/corrupt-${basename(path)}`
  try {
    for (const path of corruptFiles) await moveFile(target, `${name}/${path}`, aside(path))
    await rebuildIndex(repository)

    // A chunk that is stored as a file of its own becomes the same blob again.
    const carriers: string[] = []
    for (const blob of salvage) {
      carriers.push(await repository.store('salvage', [await readFile(join(directory.path, blob))]))
    }

    await repository.forget(carriers)
  } catch (error) {
    for (const path of corruptFiles) await moveFile(target, aside(path), `${name}/${path}`)
    throw error
  }
}

/** The uploads of a VM's disks find the same damage, and only one of them gets the lock. */
async function rebuildIndex(repository: Repository): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await repository.rebuildIndex()
    } catch (error) {
      if (!isFailure(error, 'Locked') || attempt === LOCK_ATTEMPTS) throw error
    }

    await delay(randomInt(1_000, 5_000), undefined, { signal: repository.options.signal })
    if (!(await inspectRepository(repository, 'Sample'))?.hasStaleIndex) return
  }
}
