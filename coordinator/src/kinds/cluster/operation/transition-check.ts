/**
 * Checks that operations follow their transition tables, in tests, in the simulation and with
 * --check.
 */

import { stageOfOperation } from '../../../operations/index.ts'
import type { StateView } from '../../../state/index.ts'
import type { Command } from '../../common/command.ts'
import { OPERATION_TYPES } from './types.ts'

/**
 * Notes the stage of every running operation before a command is applied. The returned function,
 * called after the command, describes each stage change that the operation's transition table does
 * not allow.
 */
export function createTransitionCheck(
  state: StateView,
  { type }: Command,
): () => readonly string[] {
  const running = state.runningOperations()
  const stagesBefore = running.map(
    (operation) => [operation, stageOfOperation(state, operation)] as const,
  )

  return () =>
    stagesBefore.flatMap(([{ kind, meta, subject }, stageBefore]) => {
      const current = state.operations.get(meta.name)!
      const stageNow = stageOfOperation(state, current)

      // An operation may end at any stage if its resource is being deleted, or if the command
      // removes lost hardware, as LoseNode and ForgetNode do, or gives up a lost history.
      const isResourceDeleted = stageNow === undefined
      const givesUpLoss = /^(Forget|Lose|AcceptDifference)/.test(type)
      if (isResourceDeleted || givesUpLoss) return []

      // For an operation that has ended, its final phase, such as Failed, counts as the new stage.
      const newStage = current.phase === 'Running' ? stageNow : current.phase
      if (stageBefore === undefined || newStage === stageBefore) return []

      const isAllowed = OPERATION_TYPES[kind].stages[stageBefore]?.[newStage]
      return isAllowed ? [] : [`${kind} of ${subject}: ${stageBefore} → ${newStage}`]
    })
}
