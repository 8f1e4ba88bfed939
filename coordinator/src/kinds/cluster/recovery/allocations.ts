/**
 * Refuses to allocate IP addresses and network segments after a cluster restore, while a node that
 * may be using them has not reported.
 */
import { plural } from '@keelson/shared/model'
import { awaitedNodes, createTrialState, type StateView, type Write } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'

/**
 * Throws FAILED_PRECONDITION if the writes assign an IP address or a network segment ID before all
 * nodes have reported after a cluster restore. A VM or network that was created after the backup
 * may be using the same value on one of those nodes.
 */
export function refuseAllocations(state: StateView, writes: readonly Write[]): void {
  const awaited = awaitedNodes(state.nodes).length
  if (awaited === 0 || !allocates(state, writes)) return

  refusePrecondition(
    `cannot assign addresses yet: the cluster was restored from a backup, and awaits the report of ${plural(awaited, 'node')}`,
    '"keelson cluster status" lists the nodes: start their agents, or use "keelson node confirm-off"',
  )
}

/**
 * Whether the writes assign a segment ID, as every new network or router does, or an IP address.
 */
function allocates(state: StateView, writes: readonly Write[]): boolean {
  const createsNetworkOrRouter = ({ id, kind }: Write) =>
    (kind === 'network' || kind === 'router') && !state.table(kind).has(id)
  if (writes.some(createsNetworkOrRouter)) return true

  // Apply the writes to a scratch state, and look for an address that was not in use before.
  const trial = createTrialState(state)
  trial.apply(writes, state.revision + 1)

  const addressesInUse = (view: StateView, network: string) => view.plugged.of(network).addresses

  const gainsAddress = (network: string): boolean => {
    const before = addressesInUse(state, network)
    return [...addressesInUse(trial, network)].some((address) => !before.has(address))
  }

  return state.table('network').sortedIds().some(gainsAddress)
}
