/** Convergence of networks, routers, bridges, floating IPs and load balancers. */
import type { Bridge, FloatingIp } from '@keelson/shared/model'
import { createGrouping, type RecordTypes, type StateView } from '../../state/index.ts'
import { type AssignmentRecord, assignmentSubject } from '../common/assignment.ts'
import { isOnline } from '../common/lookup.ts'
import { floatingIpStatus } from '../networks/floating-ip/resource.ts'
import { backendVms } from '../networks/network/load-balancers.ts'
import { routeToExternal } from '../networks/network/nat.ts'
import { bridgeFailure, bridgeName, gatewayFailure } from '../networks/network/uplink.ts'
import {
  type ConvergenceCheck,
  type Divergence,
  notReady,
  type Problem,
  SETUP_DELAY_MS,
} from './divergence.ts'

const SETUP_FAILED: Problem = {
  reason: 'NetworkLacking',
  urgency: 'Now',
  one: 'A node cannot set up {}',
  many: 'Nodes cannot set up {} networks or routers',
}
const NETWORK_NOT_READY = notReady('NetworkNotReady', 'network')

const unreadyAssignments = createGrouping((assignment: AssignmentRecord) =>
  assignment.phase === 'Ready' ? '' : assignmentSubject(assignment),
)

/** What the nodes that were sent a resource report about it. */
function onNodes(state: StateView, subject: string, pending: Problem): readonly Divergence[] {
  // An offline node has its own finding, and its last report may be outdated.
  const unready = unreadyAssignments(state.table('hostItem'), subject).filter(({ node }) =>
    isOnline(state, node),
  )
  const worst = unready.find(({ phase }) => phase === 'Failed') ?? unready[0]
  if (!worst) return []

  const message = `${worst.node}: ${worst.message || 'not set up yet'}`
  if (worst.phase === 'Failed') return [{ problem: SETUP_FAILED, message }]
  return [{ problem: pending, message, delayMs: SETUP_DELAY_MS }]
}

/** A network is as requested when each node that needs it has set it up. */
export const networkCheck: ConvergenceCheck<RecordTypes['network']> = {
  title: 'network',
  divergences: ({ meta }, state) => onNodes(state, `network/${meta.name}`, NETWORK_NOT_READY),
}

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
    ...onNodes(state, `router/${router.meta.name}`, ROUTER_NOT_READY),
  ],
}

function gateway(state: StateView, router: RecordTypes['router']): readonly Divergence[] {
  const { exit, networks } = router.spec
  const message = gatewayFailure(state, router)
  if (!exit || message === undefined) return []

  const node = router.status.exitNode
  const causes = [`node/${node}`, `bridge/${node}/${bridgeName(state, exit.network, node)}`]
  const hasVms = networks.some((network) => state.plugged.of(network).nodes.length > 0)

  if (hasVms) return [{ problem: GATEWAY_DOWN, message, causes }]
  return [{ problem: ROUTER_NOT_READY, message, causes, delayMs: SETUP_DELAY_MS }]
}

const BRIDGE_DOWN: Problem = {
  reason: 'BridgeDown',
  urgency: 'Soon',
  one: 'Bridge {} or its uplink has failed',
  many: '{} bridges or their uplinks have failed',
  command: 'keelson bridge list',
}
const BRIDGE_NOT_READY = notReady('BridgeNotReady', 'bridge')

/** A bridge is as requested when it exists and its uplink works. */
export const bridgeCheck: ConvergenceCheck<Bridge> = {
  title: 'bridge',
  nodesOf: ({ spec }) => [spec.node],
  divergences(bridge, state) {
    const { spec, status } = bridge
    if (!isOnline(state, spec.node)) return []

    const failure = bridgeFailure(state, bridge)
    if (failure !== undefined) return [{ problem: BRIDGE_DOWN, message: failure }]
    if (status.phase === 'Ready') return []

    return [{ problem: BRIDGE_NOT_READY, message: status.message, delayMs: SETUP_DELAY_MS }]
  },
}

const FLOATING_IP_NOT_READY = notReady('FloatingIpNotReady', 'floating IP')

/** An assigned floating IP needs a route to its VM. */
export const floatingIpCheck: ConvergenceCheck<FloatingIp> = {
  title: 'floating IP',
  divergences(ip, state) {
    const { message, phase } = floatingIpStatus(state, ip)
    if (phase !== 'Unreachable') return []

    const route = routeToExternal(state, ip.spec.virtualMachine, ip.spec.network)
    const causes = route ? [`router/${route.router.meta.name}`] : []
    return [{ problem: FLOATING_IP_NOT_READY, message, causes, delayMs: SETUP_DELAY_MS }]
  },
}

const BALANCER_NOT_READY = notReady('LoadBalancerNotReady', 'load balancer')

/** A load balancer needs its router, and a backend that answers if any is running. */
export const loadBalancerCheck: ConvergenceCheck<RecordTypes['loadBalancer']> = {
  title: 'load balancer',
  divergences(balancer, state) {
    const { network, router: name } = balancer.spec
    const details = { problem: BALANCER_NOT_READY, delayMs: SETUP_DELAY_MS }

    const router = state.table('router').get(name)
    const failure = router && network === '' ? gatewayFailure(state, router) : undefined
    if (failure) return [{ ...details, message: failure, causes: [`router/${name}`] }]

    const running = backendVms(state, balancer).filter(({ isRunning }) => isRunning)
    if (running.length === 0 || running.some(({ message }) => message === '')) return []

    const causes = running.map((backend) => `vm/${backend.name}`)
    return [{ ...details, message: 'every backend fails its health check', causes }]
  },
}
