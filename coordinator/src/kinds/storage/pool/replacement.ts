/**
 * Keeps a disk replacement from dropping a pool's encryption. The pool is deleted and created
 * again, possibly by a hardware profile that knows nothing of encryption.
 */
import { poolDiskHealth, type StoragePool } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import type { CommandOf } from '../../common/command.ts'
import { refusePrecondition } from '../../common/refuse.ts'

/**
 * Remembers the encryption settings of a pool that is deleted after a drain or a failure, as in a
 * disk replacement. A new pool with the same name then cannot be unencrypted by accident. The
 * settings are kept in the node's `machine` record.
 */
export function recordReplacedPool(draft: Draft, pool: StoragePool, isLost: boolean): void {
  const { cordoned, encryption, node } = pool.spec
  const isLikelyReplaced = isLost || cordoned || poolDiskHealth(pool)?.status === 'False'
  const record = draft.get('machine', node)
  if (!encryption || !isLikelyReplaced || !record) return

  const { name } = pool.meta
  const others = record.replacedPools?.filter((entry) => entry.name !== name) ?? []
  draft.put('machine', node, { ...record, replacedPools: [...others, { name, encryption }] })
}

/**
 * Handles a new pool that has the name of a deleted, encrypted pool. Raises FAILED_PRECONDITION
 * unless it is encrypted too, or the request sets `allowUnencrypted`. Then removes the old pool's
 * entry from the node's `machine` record.
 */
export function finishPoolReplacement(
  draft: Draft,
  { allowUnencrypted, name, spec }: CommandOf<'CreatePool'>,
): void {
  const record = draft.get('machine', spec.node)
  const replaced = record?.replacedPools?.find((entry) => entry.name === name)
  if (!record?.replacedPools || !replaced) return

  if (!spec.encryption && !allowUnencrypted) {
    const tangFlags = replaced.encryption.tang.map(
      ({ thumbprint, url }) => ` --tang ${url}=${thumbprint}`,
    )

    refusePrecondition(
      `pool "${spec.node}/${name}" replaces an encrypted pool, but would not be encrypted`,
      `to keep the encryption, run pool create of a current CLI with --encrypted${tangFlags.join('')}`,
      'to give it up, use --allow-unencrypted or another pool name',
    )
  }

  const replacedPools = record.replacedPools.filter((entry) => entry !== replaced)
  draft.put('machine', spec.node, { ...record, replacedPools })
}
