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

/** The scope of a capacity count. */
export interface CapacityQuery {
  /** Node label of the domains. */
  readonly failureDomain: string
  /** Only nodes with matching labels; empty counts all. */
  readonly labelSelector: string
  /** Scales the search time per flavor. The default, 1, takes a second or two. */
  readonly effort?: number
}

/**
 * Returns a function that counts how many of a flavor fit in the current cluster, independently of
 * other flavors. That function raises the same errors as `compileFlavor`.
 */
export function createFlavorCounter(
  view: FleetView,
  { effort = 1, failureDomain, labelSelector }: CapacityQuery,
): (flavor: Flavor) => FlavorCapacity {
  const selected = labelSelector === '' ? undefined : selectedNodes(view, labelSelector)
  const nodeLossFleet = lossFleet(view, '')
  const domainLossFleet = lossFleet(view, failureDomain)
  const options = { seed: 0, effort }

  return (flavor) => {
    const request = restrictToNodes(view.fleet, requestOf(view, flavor), selected)
    const now = countIn(view.fleet, request, options, '')
    return {
      flavor: flavor.name,
      now,
      withNodeLoss: capAtCurrent(now, countWithLoss(nodeLossFleet, request, '', options)),
      withDomainLoss: capAtCurrent(
        now,
        countWithLoss(domainLossFleet, request, failureDomain, options),
      ),
      domains: capacityByDomain(view.fleet, request, failureDomain, options),
    }
  }
}

/** Caps a loss-tolerant count at the current count: current policies may cover a larger loss. */
function capAtCurrent(current: CapacityCount, count: CapacityCount): CapacityCount {
  return count.count > current.upperBound ? current : count
}

function selectedNodes({ fleet }: FleetView, labelSelector: string): Uint8Array {
  const selects = parseSelector(labelSelector)
  return Uint8Array.from(fleet.nodes, ({ labels }) => Number(selects(labels)))
}

/** A standalone volume is modeled as a VM that needs only data locality. */
function requestOf(view: FleetView, flavor: Flavor): VmRequest {
  const compiled = compileFlavor(view, flavor, flavor.name)
  const request: VmRequest =
    compiled.type === 'Machine'
      ? compiled.request
      : {
          name: flavor.name,
          amounts: [],
          nodes: undefined,
          volumes: [compiled.request],
          attached: [],
          locality: 'Required',
          failoverMode: 'None',
          numa: undefined,
          preference: undefined,
          seed: compiled.seed,
        }

  return compiled.possible ? request : { ...request, nodes: new Uint8Array(view.fleet.nodeCount) }
}

function restrictToNodes(
  { poolNode }: Fleet,
  request: VmRequest,
  selected: Uint8Array | undefined,
): VmRequest {
  if (!selected) return request

  const intersectSelected = (mask: Uint8Array | undefined) =>
    mask ? mask.map((isAllowed, node) => isAllowed & selected[node]!) : selected

  return {
    ...request,
    nodes: intersectSelected(request.nodes),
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
  const columnNames = columns.map(({ name }) => name)
  const fleet = createFleet({
    nodes: nodes.map((node, row) => ({
      ...node,
      capacity: Object.fromEntries(columns.map(({ capacity, name }) => [name, capacity[row]!])),
    })),
    pools: pools.map((pool, row) => ({ ...pool, capacityBytes: poolCapacity[row]! })),
    columns: columnNames.slice(2),
    failoverColumns: columnNames,
    lossLabel,
  })

  for (const volume of volumes.values()) fleet.putVolume(volume)
  for (const vm of vms.values()) fleet.putVm(vm)

  const { assigned, impossible } = assignFailoverNodes(fleet, placedRules(view))
  for (const { vm, failoverNode } of assigned) fleet.putVm({ ...fleet.vms.get(vm)!, failoverNode })
  return { fleet, unprotected: impossible.length }
}

function countWithLoss(
  { fleet, unprotected }: LossFleet,
  request: VmRequest,
  label: string,
  options: CapacityOptions,
): CapacityCount {
  const domainKind = label === '' ? 'node' : domainName(label, '').replace(/^no /, '')
  if (request.volumes.some(({ replicas }) => replicas === 1)) {
    return zeroCapacity(`a volume with one replica is lost with its ${domainKind}`)
  }

  const isVolumeOnly = request.amounts.length === 0
  const failoverMode: FailoverMode = request.locality === 'Required' ? 'Replica' : 'Any'
  const domains = fleet.domainsOf(label)
  const volumes = request.volumes.map((volume) => {
    // Half of an even replica count may be lost, because the tiebreaker is elsewhere.
    const maximumPerDomain = Math.floor(volume.replicas / 2)
    const lossRule = { domains, mode: 'Different' as const, maximumPerDomain }
    return { ...volume, spread: [...volume.spread, lossRule] }
  })

  const lossTolerantRequest = {
    ...request,
    volumes,
    failoverMode: isVolumeOnly ? ('None' as const) : failoverMode,
  }

  const unprotectedRemark =
    unprotected > 0 ? `; ${plural(unprotected, 'VM')} there could not fail over today` : ''

  return countIn(fleet, lossTolerantRequest, options, unprotectedRemark)
}

function zeroCapacity(summary: string): CapacityCount {
  return { count: 0, upperBound: 0, bindingResource: 'domains', summary: `none fit: ${summary}` }
}

function countIn(
  fleet: Fleet,
  request: VmRequest,
  options: CapacityOptions,
  remark: string,
): CapacityCount {
  const { count, resources, upperBound } = countCapacity(fleet, request, options)
  return toCount(count, upperBound, bindingResourceName(resources), remark)
}

function toCount(
  count: number,
  bound: number,
  bindingResource: string,
  remark: string,
): CapacityCount {
  // A flavor that uses no resources has an infinite bound.
  const upperBound = Number.isFinite(bound) ? bound : Number.MAX_SAFE_INTEGER
  const proof = count === bound ? 'and no more' : `proven upper bound ${upperBound}`
  const limitText =
    bindingResource === ''
      ? ''
      : `; ${bindingResource} ${LIMIT_PHRASES[bindingResource] ?? RUNS_OUT}`

  return {
    count,
    upperBound,
    bindingResource,
    summary: `${count} fit, ${proof}${limitText}${remark}`,
  }
}

const RUNS_OUT = 'runs out first'
const LIMIT_PHRASES: Readonly<Record<string, string>> = {
  vcpus: 'run out first',
  hugepages: 'run out first',
  devices: 'run out first',
  links: 'run out first',
  domains: 'are the limit',
}

/** The API name of the first limiting resource that has such a name. */
function bindingResourceName(resources: readonly { readonly name: string }[]): string {
  for (const { name } of resources) {
    if (name === 'cpu') return 'vcpus'
    if (name.startsWith('hugepages')) return 'hugepages'
    if (name.startsWith('device/')) return 'devices'
    if (name.startsWith(LINK_COLUMN)) return 'links'
    if (name === 'memory' || name === 'storage' || name === 'domains') return name
  }

  return resources.length > 0 ? 'domains' : ''
}

/** The capacity of each domain, sorted by name. Nodes without the label form the domain "". */
function capacityByDomain(
  fleet: Fleet,
  request: VmRequest,
  label: string,
  options: CapacityOptions,
): DomainCapacity[] {
  const domains = fleet.domainsOf(label)
  const allowedNodesIn = (domain: string) =>
    Uint8Array.from(fleet.nodes, ({ labels, name }, node) => {
      const nodeDomain = label === '' ? name : (labels[label] ?? '')
      return nodeDomain === domain ? (request.nodes?.[node] ?? 1) : 0
    })

  const effort = (options.effort ?? 1) / Math.max(1, new Set(domains).size)
  const capacities = countByDomain(fleet, request, label, options).map(
    ({ count, domain, upperBound }): DomainCapacity => {
      const domainRequest = { ...request, nodes: allowedNodesIn(domain) }
      const binding = bindingResourceName(
        bindingResources(fleet, domainRequest, upperBound, effort),
      )

      return { domain, capacity: toCount(count, upperBound, binding, '') }
    },
  )
  if (domains.includes(-1)) {
    capacities.push({
      domain: '',
      capacity: countIn(fleet, { ...request, nodes: allowedNodesIn('') }, options, ''),
    })
  }

  return capacities.sort((a, b) => compareNatural(a.domain, b.domain))
}
