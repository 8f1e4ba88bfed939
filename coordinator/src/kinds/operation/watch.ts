/** Holds operations to their tables: for tests, the simulation, and whoever starts with --check. */

import { stageOfOperation } from '../../operations/index.ts'
import type { StateView } from '../../state/index.ts'
import type { Command } from '../common/command.ts'
import { OPERATION_TYPES } from './types.ts'

/**
 * Looks at operations before a command; what it returns names, after it, those that went on or
 * ended otherwise than their tables say. What is lost ends them at any stage.
 */
export function watchOperations(state: StateView, { type }: Command): () => readonly string[] {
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
