/** Controller that records disk wear, drains pools on failing disks and removes old disk tasks. */
import type { Clock } from '@keelson/shared/runtime'
import {
  type Admission,
  expiredDiskTasks,
  type NodePresence,
  type PoolWear,
  poolsToDrain,
  wearPercentOf,
} from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { findInBatches } from './batching.ts'
import { type IsolationDeps, isolate, submitInBatches } from './isolation.ts'

/** What the controller needs. */
export interface DiskDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
  readonly presence: (node: string) => NodePresence | undefined
}

const ACTOR = 'controller/disks'

/** Tasks forgotten per transaction; each removes a record, and may touch a node and end a wipe. */
const TASKS_PER_COMMAND = 25
const POOLS_PER_COMMAND = 50

/** One pass. */
export async function reconcileDisks(deps: DiskDeps): Promise<void> {
  const { admission, clock, pipeline } = deps
  const { state } = pipeline
  for (const { meta, spec } of poolsToDrain(state)) {
    await isolate(deps, `pool/${spec.node}/${meta.name}`, () =>
      pipeline.submit(
        admission.plain('DrainPool', ACTOR, { node: spec.node, pool: meta.name, concurrency: 0 }),
      ),
    )
  }

  await submitInBatches(deps, expiredDiskTasks(state, clock.now()), {
    size: TASKS_PER_COMMAND,
    subjectOf: (name) => `disk-task/${name}`,
    commandOf: (tasks) => admission.plain('ForgetDiskTasks', ACTOR, { tasks }),
  })
  await recordWear(deps)
}

/** A pool keeps its last known wear while its node reports none. */
async function recordWear(deps: DiskDeps): Promise<void> {
  const { admission, clock, pipeline, presence } = deps
  const { state } = pipeline

  const changeOf = (id: string): PoolWear[] => {
    const pool = state.pools.get(id)
    const metrics = pool && presence(pool.spec.node)?.readings
    if (!pool || !metrics) return []

    const wearPercent = wearPercentOf(state, pool, metrics)
    if (wearPercent === undefined || wearPercent === pool.status.wearPercent) return []
    return [{ id, uid: pool.meta.uid, wearPercent }]
  }

  const ids = [...state.pools.sortedIds()]
  const changed = await findInBatches(clock, ids, (some) => some.flatMap(changeOf))
  await submitInBatches(deps, changed, {
    size: POOLS_PER_COMMAND,
    subjectOf: ({ id }) => `pool/${id}`,
    commandOf: (pools) => admission.plain('RecordPoolWear', ACTOR, { pools }),
  })
}
