/**
 * Builds and parses the names of an LVM pool's logical volumes. The name gives a volume's role and
 * its tags give the owner (`lvs -o +tags`). A role changes by one atomic rename, so a crash leaves
 * no partial state.
 *
 *     volume.<uid>                                      a volume
 *     snap.<uid>                                        a snapshot
 *     trash.<epoch ms>.<KiB taken>.<volume|snap>.<uid>  deleted at that time
 *     new.<volume|snap>.<uid>                           being filled
 *     cow.<snapshot uid>                                temporary snapshot of a volume being copied
 *     zero.<volume uid>                                 space being zeroed before a volume gets it
 *
 * A logical volume without the pool's tag is unmanaged, whatever its name.
 */
import type { PoolConfig } from '../driver.ts'

/** The LV name prefix of a volume or a snapshot. */
export type ItemKind = 'volume' | 'snap'

/** The fields of a managed LV's name. */
export type ItemName =
  | { readonly role: ItemKind; readonly uid: string }
  | { readonly role: 'trash'; readonly removedAt: number; readonly takenBytes: number }
  | { readonly role: 'unfinished' }

const VOLUME_OR_SNAPSHOT = /^(volume|snap)\.([a-z0-9-]+)$/
const TRASH = /^trash\.(\d+)\.(\d+)\.(volume|snap)\.[a-z0-9-]+$/
const UNFINISHED = /^(new\.(volume|snap)|cow|zero)\.[a-z0-9-]+$/
const KIB = 1024

/**
 * Derives an LV's role from its name. Returns undefined for a name that Keelson does not use.
 *
 * - `volume.<uid>` or `snap.<uid>`: a volume or snapshot.
 * - `trash.<removal time>.<allocated KiB>.<former name>`: a deleted volume or snapshot.
 * - `new.…`, `cow.…` or `zero.…`: a temporary LV of an unfinished operation.
 */
export function parseItemName(name: string): ItemName | undefined {
  const [, role, uid] = VOLUME_OR_SNAPSHOT.exec(name) ?? []
  if (role !== undefined && uid !== undefined) return { role: role as ItemKind, uid }

  const [, removedAt, allocatedKib] = TRASH.exec(name) ?? []
  if (removedAt !== undefined) {
    return { role: 'trash', removedAt: Number(removedAt), takenBytes: Number(allocatedKib) * KIB }
  }

  return UNFINISHED.test(name) ? { role: 'unfinished' } : undefined
}

export function snapshotName(uid: string): string {
  return `snap.${uid}`
}

/** The name of a deleted LV, which records the deletion time and its allocated space. */
export function trashName(name: string, removedAt: number, takenBytes: number): string {
  return `trash.${removedAt}.${Math.ceil(takenBytes / KIB)}.${name}`
}

/** Name of a volume or snapshot until it is complete. */
export function temporaryVolumeName(name: string): string {
  return `new.${name}`
}

/** Name prefix of temporary copy-on-write snapshots. */
export const COW_PREFIX = 'cow.'

/** Name of the temporary copy-on-write snapshot from which a thick snapshot is copied. */
export function cowSnapshotName(snapshotUid: string): string {
  return `${COW_PREFIX}${snapshotUid}`
}

/** Name of the temporary LV in which extents are zeroed before a volume grows onto them. */
export function zeroedName(volumeUid: string): string {
  return `zero.${volumeUid}`
}

/** A parsed pool path. */
export interface LvmPoolLocation {
  readonly group: string
  /** For thin pools. */
  readonly thinPool?: string
}

const LVM_NAME = /^(?!-)(?!\.\.?$)[a-zA-Z0-9+_.-]{1,100}$/

/**
 * Parses a pool's path: `group` for kind LVM, or `group/thinPool` for LVM_THIN. Returns undefined
 * if the path is invalid.
 */
export function parsePoolLocation(
  pool: Pick<PoolConfig, 'kind' | 'path'>,
): LvmPoolLocation | undefined {
  const [group = '', thinPool, ...rest] = pool.path.split('/')
  if (!LVM_NAME.test(group) || rest.length > 0) return undefined
  if (pool.kind === 'LVM') return thinPool === undefined ? { group } : undefined
  return thinPool !== undefined && LVM_NAME.test(thinPool) ? { group, thinPool } : undefined
}
