/** Chooses the single NAT gateway node of a router, and replaces it when it cannot forward. */
import { reachingNodes } from '../../../placement/index.ts'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { isOnline } from '../../common/lookup.ts'
import type { RouterRecord } from '../network/records.ts'
import { gatewayFailure, isUplinkReady, uplinkFailure } from '../network/uplink.ts'

/**
 * Keeps the current node if possible, or else picks the one with the fewest gateways. Empty if no
 * online node is ready to forward to the external network.
 */
export function chooseGatewayNode(
  state: StateView,
  network: string,
  before = '',
  lost: readonly string[] = [],
): string {
  const online = reachingNodes(state, network).filter(
    (node) => isOnline(state, node) && !lost.includes(node) && !state.nodes.get(node)?.spec.witness,
  )

  // A move ends open connections, so the current node stays while its bridge is only being changed.
  const forwarding = online.filter((node) =>
    node === before
      ? uplinkFailure(state, network, node) === undefined
      : isUplinkReady(state, network, node),
  )

  const inService = forwarding.filter((node) => isInService(state, node))
  const able = inService.length > 0 ? inService : forwarding
  if (able.includes(before)) return before

  const load = new Map<string, number>()
  for (const { status } of state.table('router').values()) {
    load.set(status.exitNode, (load.get(status.exitNode) ?? 0) + 1)
  }

  const loadOf = (node: string) => load.get(node) ?? 0
  return able.sort((a, b) => loadOf(a) - loadOf(b) || (a < b ? -1 : 1))[0] ?? ''
}

/** Routers whose gateway must move to another node, and can. */
export function routersNeedingFailover(state: StateView): readonly string[] {
  return [...state.table('router').values()].flatMap((router) =>
    nextExitNode(state, router) === undefined ? [] : router.meta.name,
  )
}

/** Fails over the gateways that cannot stay on their nodes. */
export function decideMoveExits(
  state: StateView,
  { routers, stamp }: CommandOf<'MoveRouterExits'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const name of routers) {
    const router = draft.get('router', name)
    const exitNode = router && nextExitNode(state, router)
    if (!router || exitNode === undefined) continue

    draft.put('router', name, { ...router, status: { ...router.status, exitNode } })

    const from = router.status.exitNode || 'no node'
    const cause = uplinkFailure(state, router.spec.exit!.network, router.status.exitNode)
    draft.event(
      gatewayFailure(state, router) === undefined ? 'Normal' : 'Warning',
      'RouterExitMoved',
      `router/${name}`,
      `from ${from} to ${exitNode}${cause ? `: ${cause}` : ''}`,
    )
  }

  return draft.decision({ name: '' })
}

/** Undefined if the way out stays where it is. */
function nextExitNode(state: StateView, router: RouterRecord): string | undefined {
  const { meta, spec, status } = router
  const { exitNode } = status
  if (!spec.exit || meta.deletionRequestedAt !== undefined) return undefined
  if (isInService(state, exitNode) && gatewayFailure(state, router) === undefined) return undefined

  const next = chooseGatewayNode(state, spec.exit.network, exitNode)
  return next === '' || next === exitNode ? undefined : next
}

function isInService(state: StateView, node: string): boolean {
  return isOnline(state, node) && state.nodes.get(node)?.status.maintenanceUntil === undefined
}
