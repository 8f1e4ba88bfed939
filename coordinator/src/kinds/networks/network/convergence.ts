/** Says why a network is not as requested. */
import { createGrouping, type RecordTypes, type StateView } from '../../../state/index.ts'
import { type AssignmentRecord, assignmentSubject } from '../../common/assignment.ts'
import {
  type ConvergenceCheck,
  type Divergence,
  notReady,
  type Problem,
  SETUP_DELAY_MS,
} from '../../common/convergence.ts'
import { isOnline } from '../../common/lookup.ts'
import { bgpDivergences } from './bgp-convergence.ts'
import { routedPrefixOf } from './routed-ranges.ts'

const SETUP_FAILED: Problem = {
  reason: 'NetworkLacking',
  urgency: 'Now',
  one: 'A node cannot set up {}',
  many: 'Nodes cannot set up {} networks or routers',
}

const PREFIX_UNROUTED: Problem = {
  reason: 'PrefixUnrouted',
  urgency: 'Soon',
  one: 'The IPv6 prefix of network {} is unreachable',
  many: 'The IPv6 prefixes of {} networks are unreachable',
}

const NETWORK_NOT_READY = notReady('NetworkNotReady', 'network')

const unreadyAssignments = createGrouping((assignment: AssignmentRecord) =>
  assignment.phase === 'Ready' ? '' : assignmentSubject(assignment),
)

/** What the nodes that were sent a resource report about it. */
export function setupDivergences(
  state: StateView,
  subject: string,
  pending: Problem,
): readonly Divergence[] {
  // An offline node has its own finding, and its last report may be outdated.
  const unready = unreadyAssignments(state.table('hostItem'), subject).filter(({ node }) =>
    isOnline(state, node),
  )

  const worst = unready.find(({ phase }) => phase === 'Failed') ?? unready[0]
  if (!worst) return []

  const message = `${worst.node}: ${worst.message || 'not set up yet'}`
  if (worst.phase === 'Failed') return [{ problem: SETUP_FAILED, message }]
  return [{ problem: pending, message, delayMs: SETUP_DELAY_MS }]
}

/** A network is as requested when each node that needs it has set it up, and BGP works. */
export const networkCheck: ConvergenceCheck<RecordTypes['network']> = {
  title: 'network',
  divergences: (network, state) => [
    ...setupDivergences(state, `network/${network.meta.name}`, NETWORK_NOT_READY),
    ...bgpDivergences(state, network),
    ...unroutedPrefix(state, network),
  ],
}

/** The VMs keep their addresses from the prefix, which then lead nowhere. */
function unroutedPrefix(state: StateView, { meta, spec }: RecordTypes['network']): Divergence[] {
  const prefix = routedPrefixOf(spec)
  if (prefix === undefined) return []

  const { ports, router } = state.plugged.of(meta.name)
  const exit = state.table('router').get(router)?.spec.exit?.network
  if (ports.size === 0 || exit === spec.ipv6From) return []

  const cause = exit ? 'its router leads to another network than' : 'no router connects it to'
  const message = `${cause} ${spec.ipv6From}, so ${prefix} has no route`
  return [{ problem: PREFIX_UNROUTED, message, delayMs: SETUP_DELAY_MS, isLasting: true }]
}
