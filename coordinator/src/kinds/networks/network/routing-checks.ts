/** Checks routed ranges and BGP peers against other networks. */

import { overlaps, parseCidrRange } from '@keelson/shared/ip'
import type { NetworkSpec } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { refuseOccupied, refusePrecondition } from '../../common/refuse.ts'
import type { NetworkRecord } from './records.ts'
import { isInRoutedRange, networksWithPrefixFrom, routedPrefixOf } from './routed-ranges.ts'

/** FAILED_PRECONDITION if an external network's ranges or peers conflict with another network. */
export function checkExternalRouting(state: StateView, { meta, spec }: NetworkRecord): void {
  if (spec.kind === 'Geneve') return

  for (const other of state.table('network').values()) {
    if (other.spec.kind === 'Geneve' || other.meta.name === meta.name) continue

    const clash = findClash(spec, other.spec) ?? findClash(other.spec, spec)?.toReversed()
    if (clash) {
      refusePrecondition(
        `${clash[0]} of network "${meta.name}" overlaps ${clash[1]} of network "${other.meta.name}"`,
      )
    }

    // A node has one BIRD, which can have only one session with an address.
    const theirs = other.spec.bgp?.peers.map(({ address }) => address) ?? []
    const shared = spec.bgp?.peers.find(({ address }) => theirs.includes(address))
    if (shared) {
      refusePrecondition(
        `BGP peer ${shared.address} of network "${meta.name}" is also a peer of network "${other.meta.name}"`,
        'use another address of the upstream router',
      )
    }
  }

  for (const user of networksWithPrefixFrom(state, meta.name)) {
    const prefix = routedPrefixOf(user.spec)!
    if (!isInRoutedRange(spec, prefix)) {
      refuseOccupied(
        `network "${meta.name}" must keep routing ${prefix}, which network "${user.meta.name}" uses`,
      )
    }
  }
}

/** A routed range of `one`, with the range or subnet of `other` that it overlaps. */
function findClash(one: NetworkSpec, other: NetworkSpec): readonly string[] | undefined {
  const theirs = [...(other.routedRanges ?? []), ...other.subnets.map(({ cidr }) => cidr)]
  for (const own of one.routedRanges ?? []) {
    const found = theirs.find((cidr) => overlaps(parseCidrRange(own)!, parseCidrRange(cidr)!))
    if (found) return [own, found]
  }

  return undefined
}
