/** Reports a cluster or node on hold, and what the hold waits for. */
import {
  doubtedNodes,
  hasUnfinishedRestore,
  isClusterOnHold,
  type StateView,
} from '../../state/index.ts'
import { type FindingGroup, listSubjects } from './finding-group.ts'

const COMMAND = 'keelson cluster differences list'

/** Nodes that are ahead, nodes that a restore waits for, and a restore that 0.5.0 has left open. */
export function holdFindings(state: StateView): readonly FindingGroup[] {
  const doubted = doubtedNodes(state.nodes)
  const casesOf = (isAhead: boolean) =>
    doubted
      .filter(({ ahead }) => Boolean(ahead) === isAhead)
      .map(({ meta }) => ({ subject: `node/${meta.name}` }))

  const effect = (): string =>
    isClusterOnHold(state)
      ? 'The cluster is on hold: guests keep running, but nothing fails over, heals or changes'
      : 'The node gets no orders'

  const shared = { urgency: 'Now', effect, command: COMMAND } as const
  const [ahead, awaited] = [casesOf(true), casesOf(false)]
  const unfinished = 'A restore from before the upgrade is unfinished'

  return [
    {
      ...shared,
      reason: 'NodeAhead',
      one: 'Node {} has seen changes that the cluster state lacks',
      many: `{} nodes have seen changes that the cluster state lacks: ${listSubjects(ahead)}`,
      cases: ahead,
    },
    {
      ...shared,
      reason: 'RestoreAwaitsNode',
      one: 'Node {} has not connected since the restore',
      many: `{} nodes have not connected since the restore: ${listSubjects(awaited)}`,
      cases: awaited,
    },
    {
      ...shared,
      reason: 'RestoreUnfinished',
      one: unfinished,
      many: unfinished,
      cases: hasUnfinishedRestore(state) ? [{ subject: 'cluster/info' }] : [],
    },
  ]
}
