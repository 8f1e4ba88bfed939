import type { Pipeline } from '../commit/index.ts'
import type { Admission } from '../kinds/index.ts'
import { type IsolationParts, isolate } from './isolation.ts'

interface ExportParts extends IsolationParts {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/** Takes the next step of each volume export. */
export async function advanceExports(parts: ExportParts): Promise<void> {
  const { admission, pipeline } = parts
  for (const { uid, volume } of [...pipeline.state.table('volumeExport').values()])
    await isolate(parts, `volume/${volume}`, async () => {
      await pipeline.submit(admission.plain('AdvanceExport', 'controller/exports', { uid }))
    })
}
