/** Combines the writes of several commands into one transaction. */
import { createTrialState, type Draft, type StateView, type VmRecord } from '../../state/index.ts'
import type { Decision, DecisionOutcome } from './command.ts'

/** The state that the draft's writes so far would leave. */
export function stateAfter(draft: Draft): StateView {
  const trial = createTrialState(draft.state)
  trial.apply(draft.decision({ name: '' }).writes, draft.state.revision + 1)
  return trial
}

/**
 * Decides on the state that the draft would leave, and adds the writes to the draft. If `decide`
 * throws, the draft is unchanged.
 */
export function includeDecision(
  draft: Draft,
  decide: (state: StateView) => Decision,
): DecisionOutcome {
  const { outcome, writes } = decide(stateAfter(draft))
  for (const { id, kind, value } of writes) {
    if (value === undefined) draft.remove(kind, id)
    else if (kind === 'generation') draft.touchNode(id)
    else if (kind === 'event') draft.event(value.type, value.reason, value.subject, value.message)
    else draft.put(kind, id, value)
  }

  return outcome
}

/** An odd 128-bit constant that spreads each character over the whole hash. */
const MULTIPLIER = 0x2360ed051fc65da44385df649fccf645n

/** A UUID for one of several objects that a command creates, derived from the command's own. */
export function derivedUid(uid: string, key: string): string {
  let hash = 0n
  for (const char of `${uid}/${key}/${uid}`) {
    hash = BigInt.asUintN(128, (hash ^ (hash >> 64n) ^ BigInt(char.charCodeAt(0))) * MULTIPLIER)
  }

  const hex = hash.toString(16).padStart(32, '0')
  return hex.replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-4$3-8$4-$5')
}

/** The state in which a VM has given up a reservation, for the step that will use it. */
export function stateWithVm(state: StateView, vm: VmRecord): StateView {
  const trial = createTrialState(state)
  trial.apply([{ kind: 'virtualMachine', id: vm.meta.name, value: vm }], state.revision)
  return trial
}
