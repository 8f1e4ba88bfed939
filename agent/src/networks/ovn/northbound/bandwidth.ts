/**
 * Builds the OVN northbound QoS rules that limit the bandwidth of ports. OVN turns each QoS rule
 * into a meter, which drops the excess.
 */
import type { Network } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'

/** Covers TCP's retransmission timeout, so that a sender which has lost packets catches up. */
const BURST_SECONDS = 0.5
/** A guest can hand over a TCP segment of 64 KiB as one packet. */
const MIN_BURST_KILOBITS = 1_100
const DIRECTIONS = { 'from-lport': 'inport', 'to-lport': 'outport' } as const

/** One rule for each direction of each limited port on this node. */
export function bandwidthRows(network: Network): readonly Row[] {
  return network.ports.flatMap(({ isOurs, spec: { limitKbps: rate }, uid }) => {
    if (!isOurs || rate === undefined) return []

    const burst = Math.max(MIN_BURST_KILOBITS, Math.round(rate * BURST_SECONDS))
    return Object.entries(DIRECTIONS).map(([direction, field]) => ({
      table: 'QoS',
      uid: `${uid}/limit/${direction}`,
      network: network.uid,
      columns: {
        direction,
        priority: 1,
        match: `${field} == "${uid}"`,
        bandwidth: { rate, burst },
      },
    }))
  })
}
