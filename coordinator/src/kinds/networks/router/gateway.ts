/** Chooses the single NAT gateway node of a router, and replaces it when it goes offline. */
import { reachingNodes } from '../../../placement/index.ts'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { isOnline } from '../../common/lookup.ts'
import type { RouterRecord } from '../network/records.ts'

/**
 * Keeps the current node if possible, or else picks the one with the fewest gateways. Empty if no
 * online node reaches the external network.
 */
export function chooseGatewayNode(state: StateView, network: string, before = ''): string {
  const online = reachingNodes(state, network).filter(
    (node) => isOnline(state, node) && !state.nodes.get(node)?.spec.witness,
  )
  const inService = online.filter((node) => isInService(state, node))
  const able = inService.length > 0 ? inService : online
  if (able.includes(before)) return before
  const load = new Map<string, number>()
  for (const { status } of state.table('router').values())
    load.set(status.exitNode, (load.get(status.exitNode) ?? 0) + 1)
  const loadOf = (node: string) => load.get(node) ?? 0
  return able.sort((a, b) => loadOf(a) - loadOf(b) || (a < b ? -1 : 1))[0] ?? ''
}

/** Routers whose gateway must move to another node, and can. */
export function routersNeedingFailover(state: StateView): readonly string[] {
  return [...state.table('router').values()].flatMap((router) =>
    nextExitNode(state, router) === undefined ? [] : router.meta.name,
  )
}

/** Fails over the gateways of lost nodes. */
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
    draft.event(
      isOnline(state, router.status.exitNode) ? 'Normal' : 'Warning',
      'RouterExitMoved',
      `router/${name}`,
      `from ${from} to ${exitNode}`,
    )
  }
  return draft.decision({ name: '' })
}

/** Undefined if the way out stays where it is. */
function nextExitNode(state: StateView, { meta, spec, status }: RouterRecord): string | undefined {
  const { exitNode } = status
  if (!spec.exit || meta.deletionRequestedAt !== undefined) return undefined
  if (exitNode !== '' && isInService(state, exitNode)) return undefined
  const next = chooseGatewayNode(state, spec.exit.network, exitNode)
  return next === '' || next === exitNode ? undefined : next
}

function isInService(state: StateView, node: string): boolean {
  return isOnline(state, node) && state.nodes.get(node)?.status.maintenanceUntil === undefined
}
