/** Validates and changes the overcommit ratio of a pool. */
import { isThin, type StoragePoolSpec } from '@keelson/shared/model'
import { createDraft, poolId, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findPool } from '../../common/lookup.ts'
import { refuseInvalid } from '../../common/refuse.ts'

const MAXIMUM_PERCENT = 10_000

/** Validates a pool's overcommit percentage. 0 selects the default, which is no overcommit. */
export function admitOvercommit({ kind, overcommitPercent }: StoragePoolSpec): number {
  const percent = overcommitPercent || 100
  if (!isThin(kind) && percent !== 100) refuseInvalid(`a ${kind} pool cannot be overcommitted`)
  if (percent >= 100 && percent <= MAXIMUM_PERCENT) return percent
  return refuseInvalid(`overcommit ${percent} % is outside 100 to ${MAXIMUM_PERCENT} %`)
}

/** Sets the ratio for later requests. What the pool already holds stays, even if it exceeds it. */
export function decideSetPoolOvercommit(
  state: StateView,
  command: CommandOf<'SetPoolOvercommit'>,
): Decision {
  const pool = findPool(state, command.name, command.node)
  const id = poolId(pool.spec.node, pool.meta.name)
  const overcommitPercent = admitOvercommit({
    ...pool.spec,
    overcommitPercent: command.overcommitPercent,
  })

  const draft = createDraft(state, command.stamp)
  if (overcommitPercent === pool.spec.overcommitPercent && pool.status.overcommitChosen) {
    return draft.decision({ name: id })
  }

  draft.put('pool', id, {
    ...pool,
    spec: { ...pool.spec, overcommitPercent },
    status: { ...pool.status, overcommitChosen: true },
  })
  draft.event('Normal', 'PoolUpdated', `pool/${id}`, `overcommit is ${overcommitPercent} %`)
  return draft.decision({ name: id })
}
