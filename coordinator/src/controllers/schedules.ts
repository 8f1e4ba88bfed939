/** Advances the runs of schedules, and deletes the scratch volumes of restore tests. */
import { isRestoring } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { type Admission, isScheduleActive, unusedScratchVolumes } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { type IsolationDeps, isolate } from './isolation.ts'

/** What the controller needs. */
export interface ScheduleDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
}

const ACTOR = 'controller/schedules'
/** Keeps a large run from delaying the other schedules. */
const STEPS_PER_PASS = 200

/** One pass. */
export async function advanceSchedules(deps: ScheduleDeps, signal: AbortSignal): Promise<void> {
  const { clock, pipeline } = deps
  const schedules = [...pipeline.state.table('schedule').values()]
  for (const { meta } of schedules.filter((one) => isScheduleActive(one, clock.now()))) {
    await isolate(deps, `schedule/${meta.name}`, () => advance(deps, meta.name, signal))
  }

  for (const { meta } of unusedScratchVolumes(pipeline.state)) {
    await isolate(deps, `volume/${meta.name}`, () => deleteScratchVolume(deps, meta.name))
  }
}

async function advance(
  { admission, pipeline }: ScheduleDeps,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  const table = pipeline.state.table('schedule')
  for (let step = 0; step < STEPS_PER_PASS && !signal.aborted; step++) {
    const before = table.get(name)
    await pipeline.submit(admission.plain('AdvanceSchedule', ACTOR, { name }))
    if (table.get(name) === before) return
  }
}

/** Cancelling a restore deletes its volume. */
async function deleteScratchVolume(
  { admission, pipeline }: ScheduleDeps,
  name: string,
): Promise<void> {
  const restore = pipeline.state.runningOperation('BackupRestore', `volume/${name}`)
  const volume = pipeline.state.volumes.get(name)
  if (restore) {
    await pipeline.submit(admission.plain('CancelOperation', ACTOR, { name: restore.meta.name }))
  } else if (volume && !isRestoring(volume)) {
    await pipeline.submit(admission.plain('DeleteVolume', ACTOR, { name }))
  }
}
