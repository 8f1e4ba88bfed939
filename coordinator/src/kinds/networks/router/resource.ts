/** Defines the API resource for routers and validates their spec. */
import { routerCodec, routerSpecCodec } from '@keelson/shared/codec'
import { canonicalIpAddress, parseIpAddress } from '@keelson/shared/ip'
import {
  checkScopedName,
  MAX_ITEMS,
  type RouterSpec,
  type StaticRoute,
} from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { assignmentRecordId } from '../../common/assignment.ts'
import { checkLength, refuseField, withFieldPath } from '../../common/rules.ts'
import { defineResource, selectByTenant } from '../../kind.ts'
import { admitRange, checkDisjoint } from '../network/admit-range.ts'
import type { RouterRecord } from '../network/records.ts'
import { nodesNeeding } from '../network/routing.ts'
import { gatewayFailure } from '../network/uplink.ts'
import { upstreamRoutes } from '../network/upstream-routes.ts'
import { routerCheck } from './convergence.ts'

const MOST_NETWORKS = MAX_ITEMS.RouterSpec.networks
/** For nodes that have not reported. */
const NOT_YET = 'not yet'
const MOST_ADDRESSES = MAX_ITEMS.RouterExit.floatingAddresses
const MOST_PEERS = MAX_ITEMS.RouterSpec.peers

/** Routers in the API, with what their nodes say. */
export const routers = defineResource({
  message: 'Router',
  kind: 'router',
  codec: routerCodec,
  convergence: routerCheck,
  selects: selectByTenant,
  derived: ['status.phase', 'status.message', 'status.upstreamRoutes', 'status.usesBgp'],
  present: (router, { state }) => presentRouter(state, router),
  written: {
    codec: routerSpecCodec,
    admit: admitRouterSpec,
    creates: 'CreateRouter',
    updates: 'UpdateRouter',
    deletes: 'DeleteRouter',
  },
})

/** The spec in canonical form; INVALID_ARGUMENT with the path of the field. */
export function admitRouterSpec({
  exit,
  networks,
  peers = [],
  routes = [],
}: RouterSpec): RouterSpec {
  checkLength('spec.networks', networks, MOST_NETWORKS)

  for (const [index, name] of networks.entries()) {
    withFieldPath(`spec.networks[${index}]`, () => checkScopedName('network', name))
  }

  const all = [...new Set(networks)].sort()
  checkLength('spec.peers', peers, MOST_PEERS)

  for (const [index, name] of peers.entries()) {
    withFieldPath(`spec.peers[${index}]`, () => checkScopedName('router', name))
  }

  const others = {
    ...(peers.length > 0 && { peers: [...new Set(peers)].sort() }),
    ...(routes.length > 0 && { routes: admitRoutes(routes) }),
  }
  if (!exit) return { networks: all, ...others }

  withFieldPath('spec.exit.network', () => checkScopedName('network', exit.network))

  const path = 'spec.exit.floating_addresses'
  checkLength(path, exit.floatingAddresses, MOST_ADDRESSES)

  const floatingAddresses = exit.floatingAddresses.map(({ address, virtualMachine }, index) => {
    withFieldPath(`${path}[${index}].virtual_machine`, () => checkScopedName('VM', virtualMachine))

    if (address !== '' && parseIpAddress(address)?.family !== 4) {
      refuseField(`${path}[${index}].address`, `"${address.slice(0, 80)}" is not an IPv4 address`)
    }

    return { virtualMachine, address: address && canonicalIpAddress(address) }
  })

  return { networks: all, exit: { ...exit, floatingAddresses }, ...others }
}

function admitRoutes(routes: readonly StaticRoute[]): readonly StaticRoute[] {
  checkLength('spec.routes', routes, MAX_ITEMS.RouterSpec.routes)

  const admitted = routes.map(({ destination, virtualMachine }, index) => {
    const path = `spec.routes[${index}]`
    withFieldPath(`${path}.virtual_machine`, () => checkScopedName('VM', virtualMachine))
    return { ...admitRange(destination, `${path}.destination`), virtualMachine }
  })

  checkDisjoint(admitted, 'spec.routes')
  return admitted.map(({ cidr, virtualMachine }) => ({ destination: cidr, virtualMachine }))
}

function presentRouter(state: StateView, router: RouterRecord): RouterRecord {
  const { meta, spec, status } = router
  if (meta.deletionRequestedAt !== undefined) return router

  const own = { kind: 'router', name: meta.name } as const
  const ill = nodesNeeding(state, own).flatMap((node) => {
    const said = state.table('hostItem').get(assignmentRecordId(node, own))
    return said?.phase === 'Ready' ? [] : { node, message: said?.message }
  })

  const failure =
    spec.exit && status.exitNode === ''
      ? `no online node is connected to external network "${spec.exit.network}"`
      : gatewayFailure(state, router)

  const problems = ill.map(({ message, node }) => `${node}: ${message || NOT_YET}`)
  if (failure) problems.unshift(failure)

  const isNew = !failure && ill.every(({ message }) => !message)
  const phase = problems.length === 0 ? 'Ready' : isNew ? 'Pending' : 'Degraded'

  const routes = upstreamRoutes(state, router)
  const usesBgp = state.table('network').get(spec.exit?.network ?? '')?.spec.bgp !== undefined
  const upstream = routes.length > 0 && { upstreamRoutes: routes, usesBgp }
  return { ...router, status: { ...status, ...upstream, phase, message: problems.join('; ') } }
}
