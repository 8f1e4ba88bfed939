/** Refuses overlapping subnets among the networks that a router and its peers connect. */
import { KeelsonError } from '@keelson/shared/errors'
import { overlaps, parseCidrRange } from '@keelson/shared/ip'
import type { Draft } from '../../../state/index.ts'

/**
 * FAILED_PRECONDITION if a network of the router has addresses of another one that it, or a peer of
 * it, reaches. That may be a third tenant's, so it is not named.
 */
export function refuseOverlappingSubnets(draft: Draft, router: string): void {
  const recordOf = (name: string) => draft.get('router', name)
  const subnetsOf = (name: string) =>
    (recordOf(name)?.spec.networks ?? []).flatMap((network) =>
      (draft.get('network', network)?.spec.subnets ?? []).map(({ cidr }) => ({
        cidr,
        network,
        range: parseCidrRange(cidr)!,
      })),
    )

  const own = subnetsOf(router)
  const peersOf = (name: string) => recordOf(name)?.status.connectedPeers ?? []
  for (const peer of peersOf(router)) {
    const others = [peer, ...peersOf(peer)].filter((name) => name !== router)
    const there = others.flatMap(subnetsOf)
    const shared = own.find(({ range }) => there.some((one) => overlaps(one.range, range)))
    if (shared) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `${shared.cidr} of network "${shared.network}" overlaps a subnet of peer router "${peer}"`,
      )
    }
  }

  // A VM may send from the destinations of its routes, and must not pose as a VM of a peer.
  for (const peer of peersOf(router)) {
    for (const [from, to] of [
      [router, peer],
      [peer, router],
    ] as const) {
      for (const { destination } of recordOf(from)?.spec.routes ?? []) {
        if (subnetsOf(to).some(({ range }) => overlaps(range, parseCidrRange(destination)!))) {
          throw new KeelsonError(
            'FAILED_PRECONDITION',
            `the route to ${destination} of router "${from}" overlaps a subnet of peer router "${to}"`,
          )
        }
      }
    }
  }

  const seen = peersOf(router).flatMap((peer) => subnetsOf(peer).map((one) => ({ ...one, peer })))
  for (const [index, one] of seen.entries()) {
    for (const other of seen.slice(index + 1)) {
      if (one.peer !== other.peer && overlaps(one.range, other.range)) {
        throw new KeelsonError(
          'FAILED_PRECONDITION',
          `peer routers "${one.peer}" and "${other.peer}" have overlapping subnets`,
        )
      }
    }
  }
}
