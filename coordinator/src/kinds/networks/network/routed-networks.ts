/** Finds the networks that reach each other without NAT. */
import type { StateView } from '../../../state/index.ts'

/**
 * A network and those that its router and the router's peers reach without NAT. Addresses are
 * unique among them, so this is where security group rules can name other groups.
 */
export function routedNetworks(state: StateView, network: string): readonly string[] {
  const routers = state.table('router')
  const router = routers.get(state.plugged.of(network).router)
  if (!router) return [network]

  const peers = router.status.connectedPeers ?? []
  return router.spec.networks.concat(
    peers.flatMap((peer) => routers.get(peer)?.spec.networks ?? []),
  )
}
