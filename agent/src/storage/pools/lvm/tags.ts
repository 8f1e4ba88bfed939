/**
 * LVM tags that mark volume groups, thin pools and logical volumes as Keelson's, and hold metadata
 * that does not fit in names. All have the plain tag too: `lvs @keelson`.
 */
import type { PoolConfig } from '../driver.ts'

const GENERAL = 'keelson'

/** The parsed tags. All are optional, because administrators can remove them. */
export interface LvmTags {
  /** Uid of the pool something belongs to. */
  readonly pool?: string | undefined
  readonly cluster?: string | undefined
  /** Of the pool, volume or snapshot. */
  readonly name?: string | undefined
  /** Kind of a pool. */
  readonly kind?: string | undefined
  /** Uid of the pool a volume group was made for; it goes with that pool. */
  readonly made?: string | undefined
  /** The requested size in bytes, if it was rounded up to whole extents. */
  readonly size?: string | undefined
  /** `yes` for a volume below a replicated device. */
  readonly backing?: string | undefined
  /** Uid of the volume a snapshot is of. */
  readonly of?: string | undefined
  /** Epoch milliseconds at which a snapshot was taken. */
  readonly created?: string | undefined
  /** Bytes a thin snapshot refers to; it never changes. */
  readonly taken?: string | undefined
}

/** Whether something is ours. */
export function isTagged(tags: readonly string[]): boolean {
  return tags.includes(GENERAL)
}

/** Our tags among those of something, in any order; foreign ones are skipped. */
export function parseLvmTags(tags: readonly string[]): LvmTags {
  const ours = tags.filter((tag) => tag.startsWith(`${GENERAL}.`))
  return Object.fromEntries(
    ours.map((tag) => {
      const text = tag.slice(GENERAL.length + 1)
      const end = text.indexOf('=')
      return end < 0 ? [text, ''] : [text.slice(0, end), text.slice(end + 1)]
    }),
  )
}

/** The tags that say `marks`, the general one first. */
export function tagsOf(marks: LvmTags): string[] {
  const pairs = Object.entries(marks).filter(([, value]) => value !== undefined)
  return [GENERAL, ...pairs.map(([key, value]) => `${GENERAL}.${key}=${value}`)]
}

/** Arguments that add tags. */
export function addTags(marks: LvmTags): string[] {
  return tagsOf(marks).flatMap((tag) => ['--addtag', tag])
}

/** Arguments that take all our tags away again, given everything there is. */
export function deleteTags(tags: readonly string[]): string[] {
  const ours = tags.filter((tag) => tag === GENERAL || tag.startsWith(`${GENERAL}.`))
  return ours.flatMap((tag) => ['--deltag', tag])
}

/** The tags that identify a managed pool. */
export function poolMarks(pool: PoolConfig): LvmTags {
  return { pool: pool.uid, cluster: pool.clusterId, name: pool.name, kind: pool.kind }
}
