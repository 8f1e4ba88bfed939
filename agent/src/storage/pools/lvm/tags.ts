/**
 * LVM tags that mark volume groups, thin pools and logical volumes as Keelson's, and hold metadata
 * that does not fit in names. All have the plain tag too: `lvs @keelson`.
 */
import type { PoolConfig } from '../driver.ts'

const KEELSON_TAG = 'keelson'

/** The parsed tags. All are optional, because administrators can remove them. */
export interface LvmTags {
  /** UID of the pool that owns the object. */
  readonly pool?: string | undefined
  readonly cluster?: string | undefined
  /** Name of the pool, volume or snapshot. */
  readonly name?: string | undefined
  /** Kind of a pool. */
  readonly kind?: string | undefined
  /** UID of the pool that a volume group was created for, and is deleted with. */
  readonly made?: string | undefined
  /** The requested size in bytes, if it was rounded up to whole extents. */
  readonly size?: string | undefined
  /** `yes` for a DRBD backing volume. */
  readonly backing?: string | undefined
  /** UID of a snapshot's source volume. */
  readonly of?: string | undefined
  /** Epoch milliseconds at which a snapshot was taken. */
  readonly created?: string | undefined
  /** Bytes a thin snapshot refers to; it never changes. */
  readonly taken?: string | undefined
}

/** Whether the tags mark an object as managed by Keelson. */
export function isTagged(tags: readonly string[]): boolean {
  return tags.includes(KEELSON_TAG)
}

/** Parses the `keelson.<key>=<value>` tags, and ignores all others. */
export function parseLvmTags(tags: readonly string[]): LvmTags {
  const keelsonTags = tags.filter((tag) => tag.startsWith(`${KEELSON_TAG}.`))
  return Object.fromEntries(
    keelsonTags.map((tag) => {
      const text = tag.slice(KEELSON_TAG.length + 1)
      const separator = text.indexOf('=')
      return separator < 0 ? [text, ''] : [text.slice(0, separator), text.slice(separator + 1)]
    }),
  )
}

/** Formats values as LVM tags. The plain `keelson` tag comes first. */
export function tagsOf(values: LvmTags): string[] {
  const pairs = Object.entries(values).filter(([, value]) => value !== undefined)
  return [KEELSON_TAG, ...pairs.map(([key, value]) => `${KEELSON_TAG}.${key}=${value}`)]
}

/** Arguments that add tags. */
export function addTagArgs(values: LvmTags): string[] {
  return tagsOf(values).flatMap((tag) => ['--addtag', tag])
}

/** Arguments that delete the Keelson tags among `tags`. */
export function deleteTagArgs(tags: readonly string[]): string[] {
  const keelsonTags = tags.filter((tag) => tag === KEELSON_TAG || tag.startsWith(`${KEELSON_TAG}.`))
  return keelsonTags.flatMap((tag) => ['--deltag', tag])
}

/** The tags that identify a managed pool. */
export function poolTags(pool: PoolConfig): LvmTags {
  return { pool: pool.uid, cluster: pool.clusterId, name: pool.name, kind: pool.kind }
}
