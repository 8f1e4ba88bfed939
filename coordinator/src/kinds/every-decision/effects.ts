/**
 * Works out what a request does to resources that it does not name, by comparing the state before
 * its writes with the state after them. A dry run therefore names what the real run does.
 */
import { type Effect, type Route, sameData } from '@keelson/shared/model'
import { createTrialState, type StateView, type Write } from '../../state/index.ts'
import { scheduleCheck } from '../backups/schedule/convergence.ts'
import type { Decision } from '../common/command.ts'
import type { ConvergenceCheck, Divergence } from '../common/convergence.ts'
import { floatingIpCheck } from '../networks/floating-ip/convergence.ts'
import { networkCheck } from '../networks/network/convergence.ts'
import { fullRanges } from '../networks/network/present.ts'
import { reservedIpsBehind } from '../networks/network/reserved-ips.ts'
import { upstreamRoutes } from '../networks/network/upstream-routes.ts'
import { gatewayCheck } from '../networks/router/convergence.ts'
import { affectedTenants, effectsOnTenants } from './tenant-effects.ts'
import { affectedVms, effectsOnVm } from './vm-effects.ts'

/** The state before a request, and after it. */
type Change = readonly [before: StateView, after: StateView]

/** Keeps a response small. The findings of the cluster status count all resources. */
const MAX_EFFECTS = 100

/** Adds to the outcome's `effects`. A decision lists only what its operation will do later. */
export function withEffects(state: StateView, decision: Decision): Decision {
  const { outcome, writes } = decision
  const relevant = writes.filter((write) => mayAffectOthers(state, write))
  const vms = affectedVms(state, writes)
  const tenants = affectedTenants(state, writes)
  const networks = [...new Set(writes.flatMap((write) => networksOf(state, write)))].filter(Boolean)
  if (relevant.length + vms.length + tenants.length + networks.length === 0) return decision

  const after = createTrialState(state)
  after.apply(writes, state.revision + 1)

  const change: Change = [state, after]
  const routers = inEither(change, (one) => relevant.flatMap((write) => routersOf(one, write)))
  const items = [
    ...vms.flatMap((vm) => effectsOnVm(state, after, vm)),
    ...(outcome.effects?.items ?? []),
    ...networkFindings(change, routers, relevant),
    ...networks.flatMap((network) => shortage(change, network)),
    ...gatewayFindings(change, networks),
    ...scheduleFindings(change, relevant),
    ...routers.flatMap((router) => routeChanges(change, router)),
    ...(tenants.length > 0 ? effectsOnTenants(state, after, tenants, writes) : []),
  ]
  if (items.length === 0) return decision

  return { writes, outcome: { ...outcome, effects: { items: items.slice(0, MAX_EFFECTS) } } }
}

function mayAffectOthers(state: StateView, { id, kind, value }: Write): boolean {
  if (kind !== 'virtualMachine') {
    return ['dataBackupTarget', 'floatingIp', 'loadBalancer', 'network', 'router'].includes(kind)
  }

  const before = state.virtualMachines.get(id)
  return before !== undefined && !sameData(before.status.interfaces, value?.status.interfaces)
}

/** The names that `list` gives for at least one of the two states, sorted. */
function inEither(change: Change, list: (state: StateView) => readonly string[]): string[] {
  return [...new Set(change.flatMap(list))].filter((name) => name !== '').sort()
}

/** The routers whose forwarding depends on a written record. */
function routersOf(state: StateView, { id, kind }: Write): readonly string[] {
  const ofVm = (vm: string): readonly string[] =>
    (state.virtualMachines.get(vm)?.status.interfaces ?? []).map(
      ({ network }) => state.plugged.of(network).router,
    )

  switch (kind) {
    case 'router':
      return [id]
    case 'network':
      return [state.plugged.of(id).router]
    case 'virtualMachine':
      return ofVm(id)
    case 'floatingIp':
      return ofVm(state.table(kind).get(id)?.spec.virtualMachine ?? '')
    case 'loadBalancer':
      return [state.table(kind).get(id)?.spec.router ?? '']
    default:
      return []
  }
}

/** The networks in which a written record has an address. */
function networksOf(state: StateView, { id, kind, value }: Write): readonly string[] {
  if (!value) return []

  switch (kind) {
    case 'virtualMachine':
      return value.status.interfaces.map(({ network }) => network)
    case 'network':
      return [id, value.spec.ipv6From ?? '']
    case 'router':
      return [value.spec.exit?.network ?? '', ...value.spec.networks]
    case 'floatingIp':
      return [value.spec.network]
    case 'loadBalancer':
      return [
        value.spec.network ||
          (state.table('router').get(value.spec.router)?.spec.exit?.network ?? ''),
      ]
    default:
      return []
  }
}

/** The message has no counts, because tenants share networks. */
function shortage(change: Change, name: string): readonly Effect[] {
  const [before = [], after = []] = change.map((state) => {
    const network = state.table('network').get(name)
    return network ? fullRanges(state, network).map(({ cidr }) => cidr) : []
  })

  return after
    .filter((cidr) => !before.includes(cidr))
    .map((cidr) => ({
      subject: `network/${name}`,
      message: `Network ${name} is running out of addresses in ${cidr} after this`,
      finding: 'NetworkFull',
    }))
}

function gatewayFindings(change: Change, networks: readonly string[]): readonly Effect[] {
  const routers = inEither(change, (state) => networks.map((one) => state.plugged.of(one).router))

  return routers.flatMap((id) =>
    newFindings(change, 'router', id, gatewayCheck, (state) => state.table('router').get(id)),
  )
}

function networkFindings(
  change: Change,
  routers: readonly string[],
  writes: readonly Write[],
): readonly Effect[] {
  const written = (kind: Write['kind']): readonly string[] =>
    writes.filter((write) => write.kind === kind).map(({ id }) => id)

  const networks = inEither(change, (state) => [
    ...written('network'),
    ...routers.flatMap((name) => state.table('router').get(name)?.spec.networks ?? []),
  ])

  const floatingIps = inEither(change, (state) => [
    ...written('floatingIp'),
    ...reservedIpsBehind(state, networks).map(({ meta }) => meta.name),
  ])

  return [
    ...networks.flatMap((id) =>
      newFindings(change, 'network', id, networkCheck, (state) => state.table('network').get(id)),
    ),
    ...floatingIps.flatMap((id) =>
      newFindings(change, 'floating-ip', id, floatingIpCheck, (state) =>
        state.table('floatingIp').get(id),
      ),
    ),
  ]
}

function scheduleFindings(change: Change, writes: readonly Write[]): readonly Effect[] {
  if (!writes.some(({ kind }) => kind === 'dataBackupTarget')) return []

  return [...change[0].table('schedule').entries()].flatMap(([id]) =>
    newFindings(change, 'schedule', id, scheduleCheck, (state) => state.table('schedule').get(id)),
  )
}

/** The problems that a resource gains, and that only another request can end. */
function newFindings<T>(
  change: Change,
  noun: string,
  id: string,
  check: Pick<ConvergenceCheck<T>, 'divergences'>,
  find: (state: StateView) => T | undefined,
): readonly Effect[] {
  const [before = [], after = []] = change.map((state): readonly Divergence[] => {
    const record = find(state)
    return record ? check.divergences(record, state).filter(({ isLasting }) => isLasting) : []
  })

  return after
    .filter(({ message }) => !before.some((earlier) => earlier.message === message))
    .map(({ message, problem }) => ({
      subject: `${noun}/${id}`,
      message: `${problem.one.replace('{}', id)} after this: ${message}`,
      finding: problem.reason,
    }))
}

/** BGP announces new routes. Without it, the upstream router needs each change by hand. */
function routeChanges(change: Change, router: string): readonly Effect[] {
  const [before = [], after = []] = change.map((state) => {
    const record = state.table('router').get(router)
    const network = record?.spec.exit?.network ?? ''
    const hasBgp = state.table('network').get(network)?.spec.bgp !== undefined
    return (record ? upstreamRoutes(state, record) : []).map((route) => ({
      hasBgp,
      network,
      route,
    }))
  })

  const textOf = ({ destination, nextHop }: Route): string => `${destination} via ${nextHop}`

  const missingFrom = (others: typeof before, routes: typeof before): typeof before => {
    const known = new Set(others.map(({ route }) => textOf(route)))
    return routes.filter(({ route }) => !known.has(textOf(route)))
  }

  const effect = (network: string, message: string): Effect => ({
    subject: `network/${network}`,
    message,
    finding: '',
  })

  return [
    ...missingFrom(after, before).map(({ hasBgp, network, route }) =>
      hasBgp
        ? effect(network, `BGP withdraws the route to ${textOf(route)}`)
        : effect(network, `The upstream router no longer needs the route to ${textOf(route)}`),
    ),
    ...missingFrom(before, after)
      .filter(({ hasBgp }) => !hasBgp)
      .map(({ network, route }) =>
        effect(network, `The upstream router needs a route to ${textOf(route)}`),
      ),
  ]
}
