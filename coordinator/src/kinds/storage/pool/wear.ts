/** Copies the wear of a pool's disks from the node's metrics to its status, for placement. */
import type { HardwareReadings, StoragePool } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { diskBacksPool, disksOf } from '../disk/lookup.ts'

/** The wear of a pool's most worn disk. */
export interface PoolWear {
  readonly id: string
  readonly uid: string
  readonly wearPercent: number
}

/** The wear of the pool's most worn disk, in percent; undefined if no disk reports its wear. */
export function wearPercentOf(
  state: StateView,
  pool: StoragePool,
  metrics: Pick<HardwareReadings, 'disks'>,
): number | undefined {
  const disks = disksOf(state, pool.spec.node) ?? []
  const values = disks
    .filter((disk) => diskBacksPool(disk, pool, disks))
    .flatMap((disk) => metrics.disks.find(({ uid }) => uid === disk.uid)?.wearUsedPercent ?? [])

  return values.length === 0 ? undefined : Math.max(...values)
}

/** Stores each pool's disk wear, unless the pool was deleted or recreated since the measurement. */
export function decideRecordPoolWear(
  state: StateView,
  { pools, stamp }: CommandOf<'RecordPoolWear'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const { id, uid, wearPercent } of pools) {
    const pool = state.pools.get(id)
    if (pool?.meta.uid === uid) {
      draft.put('pool', id, { ...pool, status: { ...pool.status, wearPercent } })
    }
  }

  return draft.decision({ name: '' })
}
