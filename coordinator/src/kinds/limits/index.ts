/** Fixed limits on what users store and send to nodes. They apply with or without a quota. */
import type { StateView, Write } from '../../state/index.ts'
import { checkDesiredStateSize } from './desired-state.ts'
import { checkObjectLimits } from './objects.ts'

/** Refuses writes that grow past a limit. What is above a limit already may stay or shrink. */
export function enforceLimits(state: StateView, writes: readonly Write[]): void {
  for (const write of writes) checkObjectLimits(state, write)
  checkDesiredStateSize(state, writes)
}
