/** Controller that drains pools on failing disks and removes old disk tasks. */
import type { Clock } from '@keelson/shared/runtime'
import { type Admission, expiredDiskTasks, poolsToDrain } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { type IsolationDeps, isolate, submitInBatches } from './isolation.ts'

/** What the controller needs. */
export interface DiskDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
}

const ACTOR = 'controller/disks'

/** Tasks forgotten per transaction; each removes a record, and may touch a node and end a wipe. */
const TASKS_PER_COMMAND = 25

/** One pass. */
export async function reconcileDisks(deps: DiskDeps): Promise<void> {
  const { admission, clock, pipeline } = deps
  const { state } = pipeline
  for (const { meta, spec } of poolsToDrain(state))
    await isolate(deps, `pool/${spec.node}/${meta.name}`, () =>
      pipeline.submit(
        admission.plain('DrainPool', ACTOR, { node: spec.node, pool: meta.name, concurrency: 0 }),
      ),
    )
  await submitInBatches(deps, expiredDiskTasks(state, clock.now()), {
    size: TASKS_PER_COMMAND,
    subjectOf: (name) => `disk-task/${name}`,
    commandOf: (tasks) => admission.plain('ForgetDiskTasks', ACTOR, { tasks }),
  })
}
