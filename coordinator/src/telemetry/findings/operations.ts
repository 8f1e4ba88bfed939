/** Reports long-running operations that have stalled. */
import type { Operation } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { createCaseFinder } from './cases.ts'
import { type FindingGroup, withCases } from './finding-group.ts'

const findStalled = createCaseFinder<Operation>(({ kind, meta, phase, subject, waiting }) => {
  if (phase !== 'Running' || !waiting?.stalled) return []

  const { node, reason, remedy, since } = waiting
  const message = `${kind} of ${subject} is waiting for ${reason}${remedy && `; ${remedy}`}`
  return [
    ['OperationStalled', { subject, name: meta.name, since, message, causes: [`node/${node}`] }],
  ]
})

/** Operations that have waited longer than expected. */
export function stalledOperationFindings(state: StateView): readonly FindingGroup[] {
  return withCases(findStalled(state.operations), [
    {
      reason: 'OperationStalled',
      urgency: 'Soon',
      one: 'Operation {} is stalled',
      many: '{} operations are stalled',
      command: 'keelson operation show {}',
      commandOfMany: 'keelson operation list',
    },
  ])
}
