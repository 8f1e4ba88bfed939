/** Decides whether a storage migration stays thin, and keeps it from filling its target pools. */
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize, isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import {
  type EffectivePolicy,
  spareCopyBytes,
  whyCopyDoesNotFit,
} from '../../../placement/index.ts'
import {
  dataBytesOf,
  isReplicated,
  type PoolCandidate,
  type StateView,
} from '../../../state/index.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { readsAsZeros } from '../../common/zeroing.ts'
import { nameOf, policyOf, poolsOf, thinPoolsOf, whyReserveIsUsed } from '../replica/pool-space.ts'
import type { Copier } from './checks.ts'

/** The allocated part of a volume from which on a live copy does not skip zeros. */
const FULL_SHARE = 0.9

/** How a copy uses its thin target pools. */
export interface CopySpace {
  /** The space that the copy is expected to take in each pool. */
  readonly neededBytes: number
  readonly isSparse?: boolean
  readonly limitBytes?: number | undefined
  /** Tells the user if the copy is not thin, and why. */
  readonly warning?: string
}

/**
 * Estimates the physical space that a migration's copy takes in each thin target pool, and decides
 * whether it is sparse (skips zeros). `migrated` is the volume with its new replicas. Raises
 * RESOURCE_EXHAUSTED if the copy does not fit.
 */
export function planCopySpace(
  state: StateView,
  volume: Volume,
  migrated: Volume,
  copier: Copier,
): CopySpace {
  const { meta, spec } = migrated
  const pools = thinPoolsOf(state, migrated)
  if (pools.length === 0) return { neededBytes: spec.sizeBytes }

  const isOfflineCopy = copier.vm === undefined
  if (isOfflineCopy) requireZeroing(volume, pools)

  // The sparse mode would save next to nothing, and QEMU alone is faster and pauses the guest less.
  const policy = policyOf(state, migrated)
  const fitsWhole = pools.every((pool) => whyCopyDoesNotFit(pool, policy, spec.sizeBytes) === null)
  if (!isOfflineCopy && fitsWhole && isFull(state, volume)) return { neededBytes: spec.sizeBytes }

  // An offline copy always skips zeros. A live copy stays thin either through QEMU itself or
  // through the agent's sparse mode. If neither is possible, it allocates the volume's full size.
  const needsSparseCopy =
    copier.vm !== undefined && !isThinWithQemu(state, volume, migrated, copier.vm)

  const whyNotThin =
    needsSparseCopy && !readsAsZeros(state, migrated)
      ? 'a new replica is on thick LVM, or in a thin pool that does not zero new blocks'
      : undefined

  const neededBytes = whyNotThin ? spec.sizeBytes : dataBytesOf(volume)
  const warning =
    whyNotThin &&
    `the copy of volume "${meta.name}" is not thin, and needs its full ${formatSize(neededBytes)} physically free: ${whyNotThin}`

  for (const pool of pools) {
    const shortage = whyCopyDoesNotFit(pool, policy, neededBytes)
    if (shortage === null) continue

    const remedy = 'free space in the pool, extend it, or choose another one'
    throw new KeelsonError(
      'RESOURCE_EXHAUSTED',
      `volume "${meta.name}" does not fit in pool ${nameOf(pool)}: ${shortage}`,
      { reason: 'not-placeable', details: warning ? [warning, remedy] : [remedy] },
    )
  }

  // A copy that is not thin cannot exceed its estimate, so it needs no limit.
  if (warning) return { neededBytes, warning }
  return { neededBytes, isSparse: needsSparseCopy, limitBytes: copyLimitBytes(pools, policy) }
}

/** A thick replica counts as allocated even where it has never been written. */
function isFull(state: StateView, volume: Volume): boolean {
  const isThin = thinPoolsOf(state, volume).length === poolsOf(state, volume).length
  return isThin && dataBytesOf(volume) >= FULL_SHARE * volume.spec.sizeBytes
}

/** Reserves physical space for a copy to these replicas. */
export function withExpectedBytes(
  replicas: readonly Replica[],
  expectedBytes: number,
): readonly Replica[] {
  return replicas.map((replica) => (isDiskful(replica) ? { ...replica, expectedBytes } : replica))
}

/**
 * Why a running migration must stop for lack of space in a target pool, which other volumes may
 * have filled since it was planned. Undefined if it can continue.
 */
export function whyPoolTooFull(
  state: StateView,
  volume: Volume,
  target: Volume,
): string | undefined {
  const { copyState = 'Copying', spec, stage } = volume.status.migration!
  // Never stop once all data has been copied. A failure during the switch could restart the guest.
  if (stage === 'Switching' || copyState === 'Complete') return undefined

  // `target` is the temporary volume with the new replicas. Check their pools against the policy
  // that applies to the real volume with its new spec.
  return whyReserveIsUsed(state, { ...target, meta: volume.meta, spec })
}

/**
 * Whether QEMU's ordinary mirror keeps a live copy thin, by punching holes where the source has
 * zeros. That pauses the guest for less time than the agent's sparse mode.
 *
 * The disk must be writable, because only then does QEMU detect zeros. The target must be a plain
 * thin file without DRBD. The source must be a thin file too: QEMU obeys no size limit, so the
 * source's allocation has to predict the size of the copy.
 */
function isThinWithQemu(state: StateView, volume: Volume, migrated: Volume, vm: string): boolean {
  const pools = [...poolsOf(state, volume), ...poolsOf(state, migrated)]
  const { spec, status } = state.virtualMachines.get(vm)!
  const name = status.disks.find((disk) => disk.volume === volume.meta.name)?.name
  const isReadOnly = spec.disks.some((disk) => disk.name === name && disk.readOnly)

  return (
    !isReadOnly &&
    !isReplicated(migrated) &&
    pools.every(({ pool }) => pool.spec.kind === 'FILE_THIN')
  )
}

/**
 * Raises FAILED_PRECONDITION if a target pool does not zero new blocks. An offline copy skips
 * zeros, so such a pool would expose old data in their place.
 */
function requireZeroing(volume: Volume, pools: readonly PoolCandidate[]): void {
  const unzeroed = pools.find(({ pool }) => pool.status.unzeroed)
  if (!unzeroed) return

  const { node, path } = unzeroed.pool.spec
  refuseVolume(
    volume,
    `cannot be copied to pool ${nameOf(unzeroed)}, which does not zero new blocks`,
    `on ${node}, run: lvchange --zero y ${path}`,
  )
}

/**
 * The number of bytes that a copy may write: the smallest spare space among its target pools, or
 * undefined for no limit. A copy can exceed its estimate, for example if its source is compressed.
 */
function copyLimitBytes(
  pools: readonly PoolCandidate[],
  policy: EffectivePolicy,
): number | undefined {
  // The agent counts uncompressed bytes, which say little about the space used on ZFS.
  const uncompressed = pools.filter(({ pool }) => pool.spec.kind !== 'ZFS_THIN')
  if (uncompressed.length === 0) return undefined

  return Math.min(...uncompressed.map((pool) => spareCopyBytes(pool, policy)))
}
