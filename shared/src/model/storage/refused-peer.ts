/** How a desired state tells a node to refuse one of its DRBD peers, but to keep its bitmap. */

/**
 * A placeholder for a peer's address, from a range that is never routed. DRBD needs the family of
 * the node's own address, and a different address for each peer.
 */
export function refusedAddress(ownAddress: string, peerId: number): string {
  return `${ownAddress.includes(':') ? '100::' : '203.0.113.'}${peerId + 1}`
}

/** Whether the peer has the placeholder of `refusedAddress`. */
export function isRefusedPeer(peer: {
  readonly address: string
  readonly nodeId: number
}): boolean {
  return peer.address === refusedAddress(peer.address, peer.nodeId)
}
