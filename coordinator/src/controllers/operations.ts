/** Controller that advances long-running operations. */
import type { Pipeline } from '../commit/index.ts'
import { type Admission, steppedOperations } from '../kinds/index.ts'
import { type IsolationParts, isolate } from './isolation.ts'
import { takeTurns } from './turns.ts'

/** Operations checked per pass; a node failure may cause thousands. */
const AT_ONCE = 500

/** What the controller needs. */
export interface OperationParts extends IsolationParts {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/**
 * Node reports advance operations too. This covers what no report triggers: lost nodes, timeouts
 * and coordinator restarts.
 */
export function operationKeeper(parts: OperationParts): () => Promise<void> {
  const { admission, pipeline } = parts
  const some = takeTurns<string>(AT_ONCE)
  return async () => {
    const names = some(steppedOperations(pipeline.state))
    const step = (name: string) =>
      pipeline.submit(admission.plain('AdvanceOperation', 'controller/operations', { name }))
    // Together: one that has nothing to write waits for what is being written.
    await Promise.all(names.map((name) => isolate(parts, `operation/${name}`, () => step(name))))
  }
}
