/**
 * Refuses to allocate IP addresses and network segments after a cluster restore, while a node that
 * may be using them has not reported.
 */
import { plural } from '@keelson/shared/model'
import { awaitedNodes, createTrialState, type StateView, type Write } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'

/** FAILED_PRECONDITION for writes that assign an IP address or a segment during a recovery. */
export function refuseAllocations(state: StateView, writes: readonly Write[]): void {
  const awaited = awaitedNodes(state.nodes).length
  if (awaited === 0 || !allocates(state, writes)) return

  refusePrecondition(
    `cannot assign addresses yet: the cluster was restored from a backup, and awaits the report of ${plural(awaited, 'node')}`,
    '"keelson cluster status" lists the nodes: start their agents, or use "keelson node confirm-off"',
  )
}

function allocates(state: StateView, writes: readonly Write[]): boolean {
  const takesSegment = ({ id, kind }: Write) =>
    (kind === 'network' || kind === 'router') && !state.table(kind).has(id)
  if (writes.some(takesSegment)) return true

  const trial = createTrialState(state)
  trial.apply(writes, state.revision + 1)
  return state
    .table('network')
    .sortedIds()
    .some((name) => {
      const { addresses } = state.plugged.of(name)
      return [...trial.plugged.of(name).addresses].some((address) => !addresses.has(address))
    })
}
