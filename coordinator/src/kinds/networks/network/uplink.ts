/**
 * Decides whether a node can forward traffic to an external network. Gateway failover, statuses,
 * traces, findings and metrics all use this one answer.
 */
import type { Bridge } from '@keelson/shared/model'
import { bridgeTo } from '../../../placement/index.ts'
import type { StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { hasLink } from './physical.ts'
import type { RouterRecord } from './records.ts'

/** Why a bridge carries no traffic to the outside; undefined if no failure is known. */
export function bridgeFailure(state: StateView, { meta, status }: Bridge): string | undefined {
  if (status.phase === 'Failed' || status.noCarrier) return status.message
  if (!status.noDefaultRoute) return undefined

  // At an isolated site no node has a default route, and NAT still reaches the local networks.
  const hasRoutedPeer = [...state.table('ovsBridge').values()].some(
    (peer) =>
      peer.meta.name === meta.name &&
      isOnline(state, peer.spec.node) &&
      peer.status.phase === 'Ready' &&
      !peer.status.noDefaultRoute,
  )

  return hasRoutedPeer ? status.message : undefined
}

/** Why a node's uplink to an external network is down; undefined if no failure is known. */
export function uplinkFailure(state: StateView, network: string, node: string): string | undefined {
  const name = bridgeName(state, network, node)
  if (name === undefined) return undefined

  const bridge = state.table('ovsBridge').get(`${node}/${name}`)
  if (bridge) {
    const failure = bridgeFailure(state, bridge)
    return failure === undefined ? undefined : `bridge ${name}: ${failure}`
  }

  // Only the inventory shows a bridge that Keelson does not manage.
  const isMissing = state.inventory.get(`${node}/nics`)?.facts && !hasLink(state, node, name)
  return isMissing ? `bridge ${name} does not exist` : undefined
}

/** Stricter than having no failure: a bridge that is still being set up is not ready. */
export function isUplinkReady(state: StateView, network: string, node: string): boolean {
  const bridge = state.table('ovsBridge').get(`${node}/${bridgeName(state, network, node)}`)
  if (bridge && bridge.status.phase !== 'Ready') return false

  return uplinkFailure(state, network, node) === undefined
}

/** Why a router's gateway does not forward; undefined if it does, or if the router needs none. */
export function gatewayFailure(
  state: StateView,
  { spec, status }: RouterRecord,
): string | undefined {
  if (!spec.exit) return undefined
  if (!isOnline(state, status.exitNode)) return 'the router has no online gateway node'

  const failure = uplinkFailure(state, spec.exit.network, status.exitNode)
  return failure && `gateway node ${status.exitNode} cannot forward: ${failure}`
}

/** The bridge that connects a node to an external network, if it has one. */
export function bridgeName(state: StateView, network: string, node: string): string | undefined {
  const spec = state.table('network').get(network)?.spec
  const labels = state.nodes.get(node)?.meta.labels
  return spec && labels && spec.kind !== 'Geneve' ? bridgeTo(spec, labels) : undefined
}
