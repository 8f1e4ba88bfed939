/** Controller that advances long-running operations. */

import { type Admission, runningOperationNames } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { createRoundRobin } from './batching.ts'
import { awaitsFirstReports, type FirstReportDeps } from './first-reports.ts'
import { type IsolationDeps, isolate } from './isolation.ts'

/** Operations checked per pass; a node failure may cause thousands. */
const AT_ONCE = 500

/** What the controller needs. */
export interface OperationDeps extends IsolationDeps, FirstReportDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/**
 * Node reports advance operations too. This covers what no report triggers: lost nodes, timeouts
 * and coordinator restarts.
 */
export function createOperationController(deps: OperationDeps): () => Promise<void> {
  const { admission, pipeline } = deps
  const some = createRoundRobin<string>(AT_ONCE)

  return async () => {
    const names = some(runningOperationNames(pipeline.state)).filter(
      (name) => !awaitsFirstReports(deps, pipeline.state.operations.get(name)?.subject ?? ''),
    )

    const step = (name: string) =>
      pipeline.submit(admission.plain('AdvanceOperation', 'controller/operations', { name }))

    // Together: one that has nothing to write waits for what is being written.
    await Promise.all(names.map((name) => isolate(deps, `operation/${name}`, () => step(name))))
  }
}
