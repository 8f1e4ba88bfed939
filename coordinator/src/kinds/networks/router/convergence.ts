/** Says why a router is not as requested. */
import type { RecordTypes, StateView } from '../../../state/index.ts'
import {
  type ConvergenceCheck,
  type Divergence,
  notReady,
  type Problem,
  SETUP_DELAY_MS,
} from '../../common/convergence.ts'
import { setupDivergences } from '../network/convergence.ts'
import { bridgeName, gatewayFailure } from '../network/uplink.ts'

const GATEWAY_DOWN: Problem = {
  reason: 'GatewayDown',
  urgency: 'Now',
  one: 'The VMs behind router {} have no outside access',
  many: 'The VMs behind {} routers have no outside access',
  isOutage: true,
}

const ROUTER_NOT_READY = notReady('RouterNotReady', 'router')

/** A router also needs a gateway node that forwards. */
export const routerCheck: ConvergenceCheck<RecordTypes['router']> = {
  title: 'router',
  divergences: (router, state) => [
    ...gateway(state, router),
    ...setupDivergences(state, `router/${router.meta.name}`, ROUTER_NOT_READY),
  ],
}

/** The part of that check which needs no reports of the nodes' setup. */
export const gatewayCheck: Pick<typeof routerCheck, 'divergences'> = {
  divergences: (router, state) => gateway(state, router),
}

function gateway(state: StateView, router: RecordTypes['router']): readonly Divergence[] {
  const { exit, networks } = router.spec
  const message = gatewayFailure(state, router)
  if (!exit || message === undefined) return []

  const node = router.status.exitNode
  const causes = [`node/${node}`, `bridge/${node}/${bridgeName(state, exit.network, node)}`]
  const hasVms = networks.some((network) => state.plugged.of(network).nodes.length > 0)

  // Without a chosen node, none has the external network.
  if (hasVms) return [{ problem: GATEWAY_DOWN, message, causes, isLasting: node === '' }]
  return [{ problem: ROUTER_NOT_READY, message, causes, delayMs: SETUP_DELAY_MS }]
}
