/**
 * Continues from a state that lacks later changes. Each step brings one record in line with what
 * the nodes have, and returns what differed. No step deletes data. The hold ends with the last
 * ones, so an interrupted acceptance can be repeated.
 */
import type { StateDifference } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { prepareNode, releaseNode } from './accept-nodes.ts'
import { acceptGuests, acceptVm } from './accept-vms.ts'
import { acceptSnapshot, acceptVolume } from './accept-volumes.ts'
import { acceptOperation, acceptPool, interruptBackupWork } from './accept-work.ts'
import type { Survey } from './survey.ts'

type Step = (draft: Draft, survey: Survey, id: string) => readonly StateDifference[]

const STEPS = {
  prepareNode,
  acceptOperation,
  interruptBackupWork,
  acceptSnapshot,
  acceptVolume,
  acceptGuests,
  acceptVm,
  acceptPool,
  releaseNode,
} as const satisfies Record<string, Step>

/** One transaction of an acceptance. */
export interface AcceptanceStep {
  readonly action: keyof typeof STEPS
  readonly id: string
}

/** The steps in their order: those that change records, and those that end the hold. */
export function planAcceptance(
  state: StateView,
  survey: Survey,
): { readonly changes: readonly AcceptanceStep[]; readonly releases: readonly AcceptanceStep[] } {
  const stepsOf = (action: AcceptanceStep['action'], ids: Iterable<string>): AcceptanceStep[] =>
    [...ids].sort().map((id) => ({ action, id }))

  // The work of a state that is not old is current work.
  const ifOld = (steps: AcceptanceStep[]): AcceptanceStep[] => (survey.isStateOld ? steps : [])
  const operations = state.runningOperations().map(({ meta }) => meta.name)
  const backupWork = (
    ['schedule', 'dataBackup', 'dataBackupJob', 'dataBackupRestore'] as const
  ).flatMap((kind) =>
    state
      .table(kind)
      .sortedIds()
      .map((id) => `${kind}/${id}`),
  )

  return {
    changes: [
      ...stepsOf('prepareNode', survey.doubted),
      ...ifOld(stepsOf('acceptOperation', operations)),
      ...ifOld(stepsOf('interruptBackupWork', backupWork)),
      ...ifOld(stepsOf('acceptSnapshot', state.snapshots.sortedIds())),
      ...stepsOf('acceptVolume', state.volumes.sortedIds()),
      ...stepsOf('acceptGuests', survey.guests.keys()),
      ...stepsOf('acceptVm', state.virtualMachines.sortedIds()),
      ...ifOld(stepsOf('acceptPool', state.pools.sortedIds())),
    ],
    releases: stepsOf('releaseNode', survey.doubted),
  }
}

/** Takes one step. Each difference also becomes an event. */
export function decideAcceptDifference(
  state: StateView,
  { stamp, step, survey }: CommandOf<'AcceptDifference'>,
): Decision {
  const draft = createDraft(state, stamp)
  const differences = STEPS[step.action](draft, survey, step.id)

  const [first] = differences
  if (first && step.action !== 'prepareNode') {
    draft.event('Warning', 'DifferenceAccepted', first.subject, `${first.found}; ${first.outcome}`)
  }

  return draft.decision({ name: step.id, differences })
}
