/**
 * Keeps zeroing enabled in thin pools. Without it, a write to part of a new chunk exposes the data
 * that a deleted volume left in the rest of the chunk.
 */
import type { CallOptions } from '../driver.ts'
import type { LvmPoolContents } from './contents.ts'
import type { LvmContext } from './context.ts'

/** The `PoolState.repair` message if `enableZeroing` is needed. */
export function describeZeroingRepair({ thinPool }: LvmPoolContents): string | undefined {
  return thinPool?.zeroes === false ? 'the thin pool does not zero new blocks' : undefined
}

/** Turns on zeroing of new thin chunks, even while in use. Returns whether the pool changed. */
export async function enableZeroing(
  context: LvmContext,
  { group, thinPool }: LvmPoolContents,
  options: CallOptions,
): Promise<boolean> {
  if (thinPool === undefined || thinPool.zeroes) return false

  const path = `${group.name}/${thinPool.name}`
  await context.change(group.name, ['lvchange', '--zero', 'y', path], options)
  context.step('zeroing enabled')
  return true
}
