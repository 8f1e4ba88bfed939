/**
 * Counts how many more VMs or volumes of a given size (flavor) fit: now, and while tolerating the
 * loss of a node or failure domain.
 */
import {
  type CapacityCount,
  type DomainCapacity,
  type Flavor,
  type FlavorCapacity,
  parseSelector,
  plural,
} from '@keelson/shared/model'
import {
  bindingResources,
  type CapacityOptions,
  countByDomain,
  countCapacity,
} from '../capacity/index.ts'
import {
  createFleet,
  type FailoverMode,
  type Fleet,
  LINK_COLUMN,
  type VmRequest,
} from '../fleet/index.ts'
import { assignFailoverNodes, compareNatural, domainName } from '../guarantee/index.ts'
import type { FleetView } from '../view/index.ts'
import { compileFlavor, placedRules } from './model-from-state.ts'

/** What is counted where. */
export interface CapacityQuery {
  /** Node label of the domains. */
  readonly failureDomain: string
  /** Only nodes with matching labels; empty counts all. */
  readonly labelSelector: string
  /** Part of the usual effort for each flavor; left out: 1, which is a second or two. */
  readonly effort?: number
}

/**
 * Counts flavors, each by itself in the cluster as the view is now. The counter raises what
 * compiling a flavor raises.
 */
export function createFlavorCounter(
  view: FleetView,
  { effort = 1, failureDomain, labelSelector }: CapacityQuery,
): (flavor: Flavor) => FlavorCapacity {
  const selected = labelSelector === '' ? undefined : selectedNodes(view, labelSelector)
  const byNode = lossFleet(view, '')
  const byDomain = lossFleet(view, failureDomain)
  const options = { seed: 0, effort }

  return (flavor) => {
    const request = restrict(view.fleet, requestOf(view, flavor), selected)
    const now = countIn(view.fleet, request, options, '')
    return {
      flavor: flavor.name,
      now,
      withNodeLoss: atMost(now, withLoss(byNode, request, '', options)),
      withDomainLoss: atMost(now, withLoss(byDomain, request, failureDomain, options)),
      domains: domainsOf(view.fleet, request, failureDomain, options),
    }
  }
}

/** Current policies may forbid placements that a smaller loss would leave capacity for. */
function atMost(now: CapacityCount, count: CapacityCount): CapacityCount {
  return count.count > now.upperBound ? now : count
}

function selectedNodes({ fleet }: FleetView, labelSelector: string): Uint8Array {
  const selects = parseSelector(labelSelector)
  return Uint8Array.from(fleet.nodes, ({ labels }) => Number(selects(labels)))
}

/** A standalone volume is modeled as a VM that needs only data locality. */
function requestOf(view: FleetView, flavor: Flavor): VmRequest {
  const wanted = compileFlavor(view, flavor, flavor.name)
  const request: VmRequest =
    wanted.type === 'Machine'
      ? wanted.request
      : {
          name: flavor.name,
          amounts: [],
          nodes: undefined,
          volumes: [wanted.request],
          attached: [],
          locality: 'Required',
          failoverMode: 'None',
          numa: undefined,
          preference: undefined,
          seed: wanted.seed,
        }

  return wanted.possible ? request : { ...request, nodes: new Uint8Array(view.fleet.nodeCount) }
}

function restrict(
  { poolNode }: Fleet,
  request: VmRequest,
  selected: Uint8Array | undefined,
): VmRequest {
  if (!selected) return request

  const both = (mask: Uint8Array | undefined) =>
    mask ? mask.map((open, node) => open & selected[node]!) : selected

  return {
    ...request,
    nodes: both(request.nodes),
    volumes: request.volumes.map((volume) => ({
      ...volume,
      pools: Uint8Array.from(
        poolNode,
        (node, pool) => (volume.pools?.[pool] ?? 1) & selected[node]!,
      ),
    })),
  }
}

/** A fleet that reserves failover capacity for the loss of a domain, also for existing VMs. */
interface LossFleet {
  readonly fleet: Fleet
  /** VMs with no possible failover node. */
  readonly unprotected: number
}

function lossFleet(view: FleetView, lossLabel: string): LossFleet {
  const { columns, nodes, vms, poolCapacity, pools, volumes } = view.fleet
  const names = columns.map(({ name }) => name)
  const fleet = createFleet({
    nodes: nodes.map((node, row) => ({
      ...node,
      capacity: Object.fromEntries(columns.map(({ capacity, name }) => [name, capacity[row]!])),
    })),
    pools: pools.map((pool, row) => ({ ...pool, capacityBytes: poolCapacity[row]! })),
    columns: names.slice(2),
    failoverColumns: names,
    lossLabel,
  })

  for (const volume of volumes.values()) fleet.putVolume(volume)
  for (const vm of vms.values()) fleet.putVm(vm)
  const { assigned, impossible } = assignFailoverNodes(fleet, placedRules(view))
  for (const { vm, failoverNode } of assigned) fleet.putVm({ ...fleet.vms.get(vm)!, failoverNode })
  return { fleet, unprotected: impossible.length }
}

function withLoss(
  { fleet, unprotected }: LossFleet,
  request: VmRequest,
  label: string,
  options: CapacityOptions,
): CapacityCount {
  const lost = label === '' ? 'node' : domainName(label, '').replace(/^no /, '')
  if (request.volumes.some(({ replicas }) => replicas === 1)) {
    return nothing(`a volume with one replica is lost with its ${lost}`)
  }

  const alone = request.amounts.length === 0
  const failoverMode: FailoverMode = request.locality === 'Required' ? 'Replica' : 'Any'
  const domains = fleet.domainsOf(label)
  const apart = { domains, mode: 'Different' as const }
  const volumes = request.volumes.map((volume) => {
    // Half of an even replica count may be lost, because the tiebreaker is elsewhere.
    const maximumPerDomain = Math.floor(volume.replicas / 2)
    return { ...volume, spread: [...volume.spread, { ...apart, maximumPerDomain }] }
  })

  const kept = { ...request, volumes, failoverMode: alone ? ('None' as const) : failoverMode }
  const already =
    unprotected > 0 ? `; ${plural(unprotected, 'VM')} there could not fail over today` : ''

  return countIn(fleet, kept, options, already)
}

function nothing(summary: string): CapacityCount {
  return { count: 0, upperBound: 0, bindingResource: 'domains', summary: `none fit: ${summary}` }
}

function countIn(
  fleet: Fleet,
  request: VmRequest,
  options: CapacityOptions,
  remark: string,
): CapacityCount {
  const { count, resources, upperBound } = countCapacity(fleet, request, options)
  return toCount(count, upperBound, bindingOf(resources), remark)
}

function toCount(
  count: number,
  bound: number,
  bindingResource: string,
  remark: string,
): CapacityCount {
  // A flavor that takes nothing has no bound.
  const upperBound = Number.isFinite(bound) ? bound : Number.MAX_SAFE_INTEGER
  const proof = count === bound ? 'and no more' : `proven upper bound ${upperBound}`
  const first =
    bindingResource === '' ? '' : `; ${bindingResource} ${LIMITS[bindingResource] ?? RUNS_OUT}`

  return { count, upperBound, bindingResource, summary: `${count} fit, ${proof}${first}${remark}` }
}

const RUNS_OUT = 'runs out first'
const LIMITS: Readonly<Record<string, string>> = {
  vcpus: 'run out first',
  hugepages: 'run out first',
  devices: 'run out first',
  links: 'run out first',
  domains: 'are the limit',
}

/** The first of what limits a flavor that has a name in the contract. */
function bindingOf(resources: readonly { readonly name: string }[]): string {
  for (const { name } of resources) {
    if (name === 'cpu') return 'vcpus'
    if (name.startsWith('hugepages')) return 'hugepages'
    if (name.startsWith('device/')) return 'devices'
    if (name.startsWith(LINK_COLUMN)) return 'links'
    if (name === 'memory' || name === 'storage' || name === 'domains') return name
  }

  return resources.length > 0 ? 'domains' : ''
}

/** Each domain separately, by name; nodes without the label form the unnamed domain. */
function domainsOf(
  fleet: Fleet,
  request: VmRequest,
  label: string,
  options: CapacityOptions,
): DomainCapacity[] {
  const domains = fleet.domainsOf(label)
  const within = (domain: string) =>
    Uint8Array.from(fleet.nodes, ({ labels, name }, node) => {
      const own = label === '' ? name : (labels[label] ?? '')
      return own === domain ? (request.nodes?.[node] ?? 1) : 0
    })

  const effort = (options.effort ?? 1) / Math.max(1, new Set(domains).size)
  const found = countByDomain(fleet, request, label, options).map(
    ({ count, domain, upperBound }): DomainCapacity => {
      const inside = { ...request, nodes: within(domain) }
      const binding = bindingOf(bindingResources(fleet, inside, upperBound, effort))
      return { domain, capacity: toCount(count, upperBound, binding, '') }
    },
  )
  if (domains.includes(-1)) {
    found.push({
      domain: '',
      capacity: countIn(fleet, { ...request, nodes: within('') }, options, ''),
    })
  }

  return found.sort((a, b) => compareNatural(a.domain, b.domain))
}
