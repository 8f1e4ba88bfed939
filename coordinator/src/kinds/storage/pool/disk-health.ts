/**
 * Maintains the Sound condition of pools. A pool with a failing or missing disk gets no new
 * volumes; its data stays until it is moved.
 */
import {
  type Condition,
  DISK_FAILING,
  DISK_MISSING,
  describeHealth,
  isFailing,
  SOUND_CONDITION,
  type StoragePool,
  setCondition,
  whyPoolClosed,
} from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { diskBacksPool, diskHealthOf, diskMatchesName, disksOf } from '../disk/lookup.ts'

/** Updates the pools' conditions, with an event for each change. */
export function decideJudgePools(
  state: StateView,
  { pools, stamp }: CommandOf<'JudgePools'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const id of pools) {
    const pool = state.pools.get(id)
    const next = pool && judged(state, pool, stamp.now)
    if (!next || next === pool) continue

    draft.put('pool', id, next)

    const { message = '', status } = poolDiskHealth(next) ?? {}
    if (status === 'False') draft.event('Warning', 'PoolUnsound', `pool/${id}`, message)
    else draft.event('Normal', 'PoolSound', `pool/${id}`, whyPoolClosed(next) ?? message)
  }

  return draft.decision({ name: '' })
}

/** Whether the pool's condition differs from its disks' current health. */
export function isPoolHealthStale(state: StateView, id: string): boolean {
  const pool = state.pools.get(id)
  return pool !== undefined && judged(state, pool, 0) !== pool
}

/** Undefined as long as no disk has ever had a problem. */
export function poolDiskHealth({ status }: StoragePool): Condition | undefined {
  return status.conditions.find(({ type }) => type === SOUND_CONDITION)
}

function judged(state: StateView, pool: StoragePool, now: number): StoragePool {
  const before = poolDiskHealth(pool)
  const verdict = verdictOn(state, pool)
  if (!verdict || (before === undefined && verdict.status === 'True')) return pool

  const conditions = setCondition(
    pool.status.conditions,
    { type: SOUND_CONDITION, ...verdict },
    now,
  )
  if (conditions === pool.status.conditions) return pool
  return { ...pool, status: { ...pool.status, conditions } }
}

/** Undefined while the node does not report its disks, so the last verdict stays. */
function verdictOn(
  state: StateView,
  pool: StoragePool,
): Pick<Condition, 'status' | 'reason' | 'message'> | undefined {
  const { disks: named = [], node } = pool.spec
  const known = disksOf(state, node)
  if (!known) return undefined

  const missing = named.filter((name) => !known.some((disk) => diskMatchesName(disk, name)))
  if (missing.length > 0) {
    return { status: 'False', reason: DISK_MISSING, message: `${missing.join(', ')} is gone` }
  }

  const health = diskHealthOf(state, node)
  const failing = known.flatMap((disk) => {
    const verdict = health.get(disk.uid)
    if (!verdict || !isFailing(verdict) || !diskBacksPool(disk, pool, known)) return []
    return `disk ${disk.kernelName} is ${describeHealth(verdict)}`
  })
  if (failing.length > 0) {
    return { status: 'False', reason: DISK_FAILING, message: failing.join('; ') }
  }

  return { status: 'True', reason: 'DisksSound', message: 'its disks are healthy' }
}
