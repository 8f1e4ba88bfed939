import type { Pipeline } from '../commit/index.ts'
import { type Admission, steppedOperations } from '../kinds/index.ts'
import { type IsolationParts, isolate } from './isolation.ts'
import { takeTurns } from './turns.ts'

/** Operations looked at in one pass: after the loss of a host there may be thousands. */
const AT_ONCE = 500

/** What the controller needs. */
export interface OperationParts extends IsolationParts {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/**
 * Takes the next steps of operations. Reports do the same as they come; this is for what no report
 * says: hosts that are gone, time that is up, and a coordinator that starts anew.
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
