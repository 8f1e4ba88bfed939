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
 * undeclared transition. A lost subject may end one at any stage.
 */
export function createTransitionCheck(
  state: StateView,
  { type }: Command,
): () => readonly string[] {
  const running = state.runningOperations()
  const before = running.map(
    (operation) => [operation, stageOfOperation(state, operation)] as const,
  )

  return () =>
    before.flatMap(([{ kind, meta, subject }, stage]) => {
      const now = state.operations.get(meta.name)!
      const stageNow = stageOfOperation(state, now)
      const next = now.phase === 'Running' ? stageNow : now.phase
      const isLost = stageNow === undefined || /^(Forget|Lose)/.test(type)
      if (stage === undefined || next === stage || isLost) return []
      if (next !== undefined && OPERATION_TYPES[kind].stages[stage]?.[next]) return []
      return [`${kind} of ${subject}: ${stage} → ${next}`]
    })
}
