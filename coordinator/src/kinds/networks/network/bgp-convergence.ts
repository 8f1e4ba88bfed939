/** Says why the routes of an external network are not announced as requested. */
import { BFD_DOWN } from '@keelson/shared/node-items'
import type { StateView } from '../../../state/index.ts'
import {
  type Divergence,
  OUTAGE_DELAY_MS,
  type Problem,
  SETUP_DELAY_MS,
} from '../../common/convergence.ts'
import { isOnline } from '../../common/lookup.ts'
import type { NetworkRecord } from './records.ts'
import { speakerStatuses } from './speaker-status.ts'

const NOT_ANNOUNCED: Problem = {
  reason: 'BgpDown',
  urgency: 'Now',
  one: 'No node announces the routed ranges of network {}',
  many: 'No node announces the routed ranges of {} networks',
  isOutage: true,
}

const SESSION_DOWN: Problem = {
  reason: 'BgpSessionDown',
  urgency: 'Soon',
  one: 'A BGP session of network {} is down',
  many: 'BGP sessions of {} networks are down',
}

const BFD_SESSION_DOWN: Problem = {
  reason: 'BfdSessionDown',
  urgency: 'Soon',
  one: 'A BFD session of network {} is down, so a lost speaker goes unnoticed for minutes',
  many: 'BFD sessions of {} networks are down, so a lost speaker goes unnoticed for minutes',
}

const ONE_SPEAKER: Problem = {
  reason: 'BgpNotRedundant',
  urgency: 'Soon',
  one: 'Only one node announces the routed ranges of network {}',
  many: 'Only one node announces the routed ranges of {} networks',
}

/** The most severe first. */
export function bgpDivergences(state: StateView, network: NetworkRecord): readonly Divergence[] {
  if (!network.spec.bgp || network.meta.deletionRequestedAt !== undefined) return []

  const speakers = speakerStatuses(state, network)
  const unhealthy = speakers.filter(({ message }) => message !== '')
  const message = unhealthy
    .slice(0, 3)
    .map((speaker) => `${speaker.node}: ${speaker.message}`)
    .join('; ')

  if (!speakers.some(({ announcing }) => announcing)) {
    const why = message || "no node matches its BGP node selector or has the network's bridge"
    return [{ problem: NOT_ANNOUNCED, message: why, delayMs: OUTAGE_DELAY_MS }]
  }

  // An offline node has its own finding.
  const reported = unhealthy.filter(({ node }) => isOnline(state, node))
  if (reported.length > 0) {
    // A speaker names its BGP problems first.
    const isOnlyBfd = reported.every((speaker) => speaker.message.startsWith(BFD_DOWN))
    return [
      { problem: isOnlyBfd ? BFD_SESSION_DOWN : SESSION_DOWN, message, delayMs: OUTAGE_DELAY_MS },
    ]
  }

  const hasOtherNodes = [...state.nodes.values()].filter(({ spec }) => !spec.witness).length > 1
  if (speakers.length > 1 || !hasOtherNodes) return []

  const why = `${speakers[0]!.node} is the only speaker; select more with --bgp-nodes`
  return [{ problem: ONE_SPEAKER, message: why, delayMs: SETUP_DELAY_MS }]
}
