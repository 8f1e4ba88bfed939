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
import { maxReplicasPerDomain } from '../policy/index.ts'
import type { FleetView } from '../view/index.ts'
import { compileFlavor, placedRules } from './model-from-state.ts'

/** The failure domain label under which each node is a domain of its own. */
const PER_NODE_LABEL = ''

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
 * Returns a function that counts how many more VMs or volumes of a flavor fit: now, while
 * tolerating the loss of a node or of a failure domain, and within each domain. Each flavor is
 * counted independently. That function raises the same errors as `compileFlavor`.
 */
export function createFlavorCounter(
  view: FleetView,
  { effort = 1, failureDomain, labelSelector }: CapacityQuery,
): (flavor: Flavor) => FlavorCapacity {
  const selected = labelSelector === '' ? undefined : selectedNodes(view, labelSelector)
  const nodeLossFleet = createLossTolerantFleet(view, PER_NODE_LABEL)
  const domainLossFleet = createLossTolerantFleet(view, failureDomain)
  const options = { seed: 0, effort }

  return (flavor) => {
    const request = restrictToNodes(view.fleet, requestOf(view, flavor), selected)
    const now = countIn(view.fleet, request, options)
    return {
      flavor: flavor.name,
      now,
      withNodeLoss: capAtCurrent(
        now,
        countWithLoss(nodeLossFleet, request, PER_NODE_LABEL, options),
      ),
      withDomainLoss: capAtCurrent(
        now,
        countWithLoss(domainLossFleet, request, failureDomain, options),
      ),
      domains: capacityByDomain(view.fleet, request, failureDomain, options),
    }
  }
}

/**
 * Limits the count that fits while tolerating a failure to the count that fits now. The former can
 * come out higher if current policies reserve capacity for a larger failure, such as a whole rack.
 */
function capAtCurrent(current: CapacityCount, lossTolerant: CapacityCount): CapacityCount {
  return lossTolerant.count > current.upperBound ? current : lossTolerant
}

/** Marks each node with 1 if it matches the label selector, and otherwise with 0. */
function selectedNodes({ fleet }: FleetView, labelSelector: string): Uint8Array {
  const selects = parseSelector(labelSelector)
  return Uint8Array.from(fleet.nodes, ({ labels }) => Number(selects(labels)))
}

/**
 * Compiles a flavor to a VM request for capacity counting. A volume flavor is wrapped in a dummy VM
 * that needs no CPU or memory and runs next to a replica, so that the same counting code applies.
 */
function requestOf(view: FleetView, flavor: Flavor): VmRequest {
  // The name breaks ties, and the count must not depend on what a client calls the flavor.
  const compiled = compileFlavor(view, flavor, '(flavor)')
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

  // If the flavor's rules contradict each other, allow no node (an all-zero mask).
  return compiled.possible ? request : { ...request, nodes: new Uint8Array(view.fleet.nodeCount) }
}

/**
 * Limits a request's VM and volumes to the nodes that are marked 1 in `selected`. An undefined
 * mask, here or in the request, allows everything.
 */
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

/**
 * Copies the fleet, and reserves failover capacity in the copy so that existing VMs survive the
 * loss of one failure domain of `lossLabel`. Also counts the VMs that get no failover node.
 */
function createLossTolerantFleet(view: FleetView, lossLabel: string): LossFleet {
  const { columns, nodes, vms, poolCapacity, pools, volumes } = view.fleet
  const columnNames = columns.map(({ name }) => name)
  const fleet = createFleet({
    nodes: nodes.map((node, nodeIndex) => ({
      ...node,
      capacity: Object.fromEntries(
        columns.map(({ capacity, name }) => [name, capacity[nodeIndex]!]),
      ),
    })),
    pools: pools.map((pool, poolIndex) => ({ ...pool, capacityBytes: poolCapacity[poolIndex]! })),
    // The first two resources, memory and CPU, are built into every fleet.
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

/**
 * Counts how many instances of the request fit if each must survive the loss of one failure domain
 * of `label` (a single node if empty): VMs need a failover node, and volumes must keep quorum.
 */
function countWithLoss(
  { fleet, unprotected: vmsWithoutFailoverNode }: LossFleet,
  request: VmRequest,
  label: string,
  options: CapacityOptions,
): CapacityCount {
  const domainKind = domainKindOf(label)
  if (request.volumes.some(({ replicas }) => replicas === 1)) {
    return zeroCapacity(`a volume with one replica is lost with its ${domainKind}`)
  }

  const isVolumeOnly = request.amounts.length === 0
  const vmFailoverMode: FailoverMode = request.locality === 'Required' ? 'Replica' : 'Any'
  const failoverMode: FailoverMode = isVolumeOnly ? 'None' : vmFailoverMode

  const domains = fleet.domainsOf(label)
  const volumes = request.volumes.map((volume) => {
    const maximumPerDomain = maxReplicasPerDomain(volume.replicas)
    const lossRule = { domains, mode: 'Different' as const, maximumPerDomain }
    return { ...volume, spread: [...volume.spread, lossRule] }
  })

  const lossTolerantRequest = { ...request, volumes, failoverMode }

  const unprotectedRemark =
    vmsWithoutFailoverNode > 0
      ? `; ${plural(vmsWithoutFailoverNode, 'VM')} there could not fail over today`
      : ''

  return countIn(fleet, lossTolerantRequest, options, unprotectedRemark)
}

/** The word for a label's failure domains in messages, such as "rack" or "node". */
function domainKindOf(label: string): string {
  if (label === PER_NODE_LABEL) return 'node'

  // For an empty label value, `domainName` gives "no rack".
  return domainName(label, '').replace(/^no /, '')
}

function zeroCapacity(summary: string): CapacityCount {
  return { count: 0, upperBound: 0, bindingResource: 'domains', summary: `none fit: ${summary}` }
}

/** Counts how many instances of the request fit in the fleet. `remark` is added to the summary. */
function countIn(
  fleet: Fleet,
  request: VmRequest,
  options: CapacityOptions,
  remark = '',
): CapacityCount {
  const { count, resources, upperBound } = countCapacity(fleet, request, options)
  return toCount(count, upperBound, bindingResourceName(resources), remark)
}

/**
 * Builds a capacity result with its summary text. `count` instances were found to fit, no more than
 * `bound` can fit, and `bindingResource` is the resource that runs out first (empty if none).
 * Example summary: "12 fit, proven upper bound 14; memory runs out first".
 */
function toCount(
  count: number,
  bound: number,
  bindingResource: string,
  remark = '',
): CapacityCount {
  // A flavor that uses no resources has an infinite bound.
  const finiteBound = Number.isFinite(bound) ? bound : Number.MAX_SAFE_INTEGER
  const proof = count === bound ? 'and no more' : `proven upper bound ${finiteBound}`
  const limitText =
    bindingResource === ''
      ? ''
      : `; ${bindingResource} ${LIMIT_PHRASES[bindingResource] ?? RUNS_OUT}`

  return {
    count,
    upperBound: finiteBound,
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

/**
 * The API name of the resource that runs out first, such as "vcpus". `resources` is sorted most
 * limiting first, and entries without an API name are skipped. Returns "domains" (failure domains)
 * if no entry has an API name, and "" for an empty list.
 */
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

/**
 * Counts how many instances of the request fit within each failure domain of `label`, and names the
 * resource that limits each count. The result is sorted by domain name.
 */
function capacityByDomain(
  fleet: Fleet,
  request: VmRequest,
  label: string,
  options: CapacityOptions,
): DomainCapacity[] {
  const domainByNode = fleet.domainsOf(label)

  // The domains share the search time (`effort`) equally.
  const effortPerDomain = (options.effort ?? 1) / Math.max(1, new Set(domainByNode).size)
  const capacities = countByDomain(fleet, request, label, options).map(
    ({ count, domain, upperBound }): DomainCapacity => {
      const domainRequest = restrictToDomain(fleet, request, label, domain)
      const bindingResource = bindingResourceName(
        bindingResources(fleet, domainRequest, upperBound, effortPerDomain),
      )

      return { domain, capacity: toCount(count, upperBound, bindingResource) }
    },
  )

  // Nodes without the label (domain -1) are reported together, under the empty domain name.
  if (domainByNode.includes(-1)) {
    capacities.push({
      domain: '',
      capacity: countIn(fleet, restrictToDomain(fleet, request, label, ''), options),
    })
  }

  return capacities.sort((a, b) => compareNatural(a.domain, b.domain))
}

/**
 * Limits a request to the nodes whose `label` has the value `domain`. An empty `domain` selects the
 * nodes without the label. `request.nodes` has 1 for each allowed node; undefined allows all.
 */
function restrictToDomain(
  fleet: Fleet,
  request: VmRequest,
  label: string,
  domain: string,
): VmRequest {
  const nodes = Uint8Array.from(fleet.nodes, ({ labels, name }, node) => {
    const nodeDomain = label === PER_NODE_LABEL ? name : (labels[label] ?? '')
    if (nodeDomain !== domain) return 0
    return request.nodes?.[node] ?? 1
  })

  return { ...request, nodes }
}
