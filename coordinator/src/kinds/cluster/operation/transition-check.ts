/**
 * Checks that operations follow their transition tables, in tests, in the simulation and with
 * --check.
 */

import { stageOfOperation } from '../../../operations/index.ts'
import type { StateView } from '../../../state/index.ts'
import type { Command } from '../../common/command.ts'
import { OPERATION_TYPES } from './types.ts'

/**
 * Call before a command. Afterwards, the returned function names the operations that made an
 * undeclared transition. An operation whose subject is lost may end at any stage.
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
    stagesBefore.flatMap(([{ kind, meta, subject }, stage]) => {
      const current = state.operations.get(meta.name)!
      const stageNow = stageOfOperation(state, current)
      const next = current.phase === 'Running' ? stageNow : current.phase
      const isLost = stageNow === undefined || /^(Forget|Lose)/.test(type)
      if (stage === undefined || next === stage || isLost) return []
      if (next !== undefined && OPERATION_TYPES[kind].stages[stage]?.[next]) return []
      return [`${kind} of ${subject}: ${stage} → ${next}`]
    })
}
