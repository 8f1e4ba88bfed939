/** Controller that advances volume exports. */
import type { Clock } from '@keelson/shared/runtime'
import type { Admission } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { type IsolationDeps, isolate } from './isolation.ts'

interface ExportDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
}

interface Progress {
  /** A node that keeps starting over repeats its messages, which is no progress. */
  readonly messages: ReadonlySet<string>
  readonly changedAt: number
}

/** By the export's UID. Each term has its own, so a new leader measures idle times from zero. */
const progressOfTerms = new WeakMap<Pipeline, Map<string, Progress>>()

/** Takes the next step of each volume export. */
export async function advanceExports(deps: ExportDeps): Promise<void> {
  const { admission, clock, pipeline } = deps
  const running = [...pipeline.state.table('volumeExport').values()]
  const before = progressOfTerms.get(pipeline)
  const progress = new Map(
    running.map(({ message, uid }) => [uid, withMessage(before?.get(uid), message, clock.now())]),
  )

  progressOfTerms.set(pipeline, progress)

  for (const { uid, volume } of running) {
    await isolate(deps, `volume/${volume}`, async () => {
      const idleMs = clock.now() - progress.get(uid)!.changedAt
      await pipeline.submit(admission.plain('AdvanceExport', 'controller/exports', { uid, idleMs }))
    })
  }
}

function withMessage(before: Progress | undefined, message: string, now: number): Progress {
  if (before?.messages.has(message)) return before
  return { messages: new Set(before?.messages).add(message), changedAt: now }
}
