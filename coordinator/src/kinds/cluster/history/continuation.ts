/** Ends the hold after a replay without the nodes that have no log and have not reported. */
import {
  createDraft,
  doubtedNodes,
  hasUnfinishedRestore,
  isAwaitedAfterReplay,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { doubtVolume, volumesInDoubt } from '../../storage/replica/missing-keeper.ts'

/** One transaction: marks a volume, or stops waiting for a node. */
export interface ContinuationStep {
  readonly kind: 'node' | 'volume'
  readonly id: string
}

/** The hold ends with the last step, so an interrupted series is repeated. */
export function planContinuation(state: StateView): readonly ContinuationStep[] {
  const nodes = absentNodes(state)
  return [
    ...volumesInDoubt(state, nodes).map((id) => ({ kind: 'volume', id }) as const),
    ...nodes.map((id) => ({ kind: 'node', id }) as const),
  ]
}

/** Takes one step, unless a node has turned out to be ahead meanwhile. */
export function decideContinueWithoutNodes(
  state: StateView,
  { stamp, step: { id, kind } }: CommandOf<'ContinueWithoutNodes'>,
): Decision {
  const draft = createDraft(state, stamp)
  const nodes = absentNodes(state)
  if (kind === 'volume' && nodes.length > 0) doubtVolume(draft, id, nodes)

  if (kind === 'node' && nodes.includes(id)) {
    const { awaitsReport: _, ...node } = draft.get('node', id)!
    draft.put('node', id, node)

    const message = 'it has not connected since the restore, so the cluster continues without it'
    draft.event('Warning', 'HoldEnded', `node/${id}`, message)
  }

  return draft.decision({ name: id })
}

/** Empty while a node may still report, or the hold has a cause that needs an administrator. */
function absentNodes(state: StateView): string[] {
  const doubted = doubtedNodes(state.nodes)
  const areAbsent = doubted.every(
    (node) => isAwaitedAfterReplay(node) && !node.ahead && node.status.phase !== 'Online',
  )

  if (doubted.length === 0 || !areAbsent || hasUnfinishedRestore(state)) return []
  return doubted.map(({ meta }) => meta.name)
}
