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
  poolDiskHealth,
  SOUND_CONDITION,
  type StoragePool,
  setCondition,
  whyPoolClosed,
} from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { diskBacksPool, diskHealthOf, diskMatchesName, disksOf } from '../disk/lookup.ts'

/** Updates the disk health condition of the given pools, with an event for each change. */
export function decideJudgePools(
  state: StateView,
  { pools, stamp }: CommandOf<'JudgePools'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const id of pools) {
    const pool = state.pools.get(id)
    const next = pool && withDiskHealth(state, pool, stamp.now)
    if (!next || next === pool) continue

    draft.put('pool', id, next)

    // A pool that was cordoned for a drain stays cordoned when its disks recover. Its event then
    // uses the text of `whyPoolClosed`, which reports the recovery and says how to resume the pool.
    const { message = '', status } = poolDiskHealth(next) ?? {}
    if (status === 'False') draft.event('Warning', 'PoolUnsound', `pool/${id}`, message)
    else draft.event('Normal', 'PoolSound', `pool/${id}`, whyPoolClosed(next) ?? message)
  }

  return draft.decision({ name: '' })
}

/** Whether the pool's condition differs from its disks' current health. */
export function isPoolHealthStale(state: StateView, id: string): boolean {
  const pool = state.pools.get(id)
  const anyTime = 0
  return pool !== undefined && withDiskHealth(state, pool, anyTime) !== pool
}

/**
 * The pool with its disk health condition updated; the same object if nothing changes. A pool whose
 * disks have always been healthy gets no condition.
 */
function withDiskHealth(state: StateView, pool: StoragePool, now: number): StoragePool {
  const before = poolDiskHealth(pool)
  const condition = diskHealthCondition(state, pool)
  if (!condition || (before === undefined && condition.status === 'True')) return pool

  const conditions = setCondition(
    pool.status.conditions,
    { type: SOUND_CONDITION, ...condition },
    now,
  )
  if (conditions === pool.status.conditions) return pool
  return { ...pool, status: { ...pool.status, conditions } }
}

/**
 * Computes a pool's disk health condition, which is False if a disk is missing or failing.
 * Undefined if the node has not reported its disks, so that the previous condition stays.
 */
function diskHealthCondition(
  state: StateView,
  pool: StoragePool,
): Pick<Condition, 'status' | 'reason' | 'message'> | undefined {
  const { disks: poolDisks = [], node } = pool.spec
  const inventory = disksOf(state, node)
  if (!inventory) return undefined

  const missing = poolDisks.filter((name) => !inventory.some((disk) => diskMatchesName(disk, name)))
  if (missing.length > 0) {
    return { status: 'False', reason: DISK_MISSING, message: `${missing.join(', ')} is gone` }
  }

  const healthByUid = diskHealthOf(state, node)
  const failing = inventory.flatMap((disk) => {
    const diskHealth = healthByUid.get(disk.uid)
    if (!diskHealth || !isFailing(diskHealth) || !diskBacksPool(disk, pool, inventory)) return []
    return `disk ${disk.kernelName} is ${describeHealth(diskHealth)}`
  })
  if (failing.length > 0) {
    return { status: 'False', reason: DISK_FAILING, message: failing.join('; ') }
  }

  return { status: 'True', reason: 'DisksSound', message: 'its disks are healthy' }
}
