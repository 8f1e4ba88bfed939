/** Opens an LVM pool and verifies its ownership tags. */
import { assert, KeelsonError } from '@keelson/shared/errors'
import { checkUid, isOwnedBy, poolPathNoun, vanishedPoolError } from '../checks.ts'
import type { PoolConfig } from '../driver.ts'
import { type LvmPoolContents, readContents } from './contents.ts'
import type { LvmContext } from './context.ts'
import { type LvmPoolLocation, parsePoolLocation } from './names.ts'

/** Parses a pool's path. Throws INVALID_ARGUMENT if the path is malformed. */
export function requirePoolLocation(pool: PoolConfig): LvmPoolLocation {
  assert(pool.kind === 'LVM' || pool.kind === 'LVM_THIN', `LVM keeps no ${pool.kind} pools`)
  checkUid('pool', pool.uid)

  const location = parsePoolLocation(pool)
  if (location !== undefined) return location

  const expectedForm = pool.kind === 'LVM' ? '"group"' : '"group/thin-pool"'
  const problem = `pool path ${JSON.stringify(pool.path)} is not of the form ${expectedForm}`
  throw new KeelsonError('INVALID_ARGUMENT', problem)
}

/**
 * Reads the volume group or thin pool at the pool's path, without checking which pool owns it.
 * Returns undefined if the volume group is missing.
 */
export async function readPoolLocation(
  context: LvmContext,
  pool: PoolConfig,
  read = context.readGroup,
): Promise<LvmPoolContents | undefined> {
  const group = await read(requirePoolLocation(pool).group)
  return group && readContents(pool, group)
}

/** Reads a prepared pool. Throws FAILED_PRECONDITION if it is missing or tagged as another pool. */
export async function openPool(
  context: LvmContext,
  pool: PoolConfig,
  read = context.readGroup,
): Promise<LvmPoolContents> {
  const contents = await readPoolLocation(context, pool, read)

  // `marks` are Keelson's LVM tags. Storage without a pool tag counts as missing.
  if (contents?.marks.pool === undefined) throw vanishedPoolError(pool)

  checkPoolTags(pool, contents)
  return contents
}

/**
 * Throws FAILED_PRECONDITION unless the LVM tags of the pool's volume group or thin pool name this
 * pool, its cluster and its kind.
 */
export function checkPoolTags(pool: PoolConfig, { marks: tags }: LvmPoolContents): void {
  const refuse = (problem: string) => {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `${poolPathNoun(pool.kind)} ${pool.path} ${problem}`,
    )
  }

  if (!isOwnedBy(pool, tags.pool, tags.cluster)) {
    refuse(`belongs to pool ${tags.name} (${tags.pool}) of cluster ${tags.cluster}`)
  }

  if (tags.kind !== pool.kind) refuse(`is of kind ${tags.kind}, not ${pool.kind}`)
}
