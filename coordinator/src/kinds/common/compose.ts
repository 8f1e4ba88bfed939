/** Combines several decisions into one transaction. */
import { createHash } from 'node:crypto'
import { createTrial, type StateView } from '../../state/index.ts'
import type { Outcome } from './command.ts'
import type { Decision, Draft } from './draft.ts'

/**
 * Decides on the state that the draft would leave, and adds the writes to the draft. If `decide`
 * throws, the draft is unchanged.
 */
export function include(draft: Draft, decide: (state: StateView) => Decision): Outcome {
  const trial = createTrial(draft.state)
  trial.apply(draft.decision({ name: '' }).writes, draft.state.revision + 1)
  const { outcome, writes } = decide(trial)
  for (const { id, kind, value } of writes) {
    if (value === undefined) draft.remove(kind, id)
    else if (kind === 'generation') draft.touchNode(id)
    else if (kind === 'event') draft.event(value.type, value.reason, value.subject, value.message)
    else draft.put(kind, id, value)
  }
  return outcome
}

/** A UUID for one of several objects that a command creates, derived from the command's own. */
export function derivedUid(uid: string, key: string): string {
  const hex = createHash('sha256').update(`${uid}/${key}`).digest('hex')
  return hex.replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-4$3-8$4-$5')
}
