/** Controller that gives VMs with a start order their turns. */
import { planStartTurns } from '../kinds/index.ts'
import { submitInBatches } from './isolation.ts'
import type { LivenessDeps } from './liveness.ts'

/** VMs per transaction; each writes its record, and at most one event. */
const VMS_PER_COMMAND = 32

/** Stores the turns that are due. */
export async function advanceStartOrder(deps: LivenessDeps): Promise<void> {
  const { admission, clock, pipeline, presence } = deps
  const isHeard = (node: string): boolean => presence(node)?.connected === true

  await submitInBatches(deps, planStartTurns(pipeline.state, { now: clock.now(), isHeard }), {
    size: VMS_PER_COMMAND,
    subjectOf: ({ name }) => `vm/${name}`,
    commandOf: (changes) => admission.plain('SetStartTurns', 'controller/start-order', { changes }),
  })
}
