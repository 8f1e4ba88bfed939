/** Counts how many more VMs of one size fit, and which resource runs out first. */
import { countInBlocks, type FillOptions, fillWithBound, isPairRequest } from '../batch/index.ts'
import type { ChooseWeights } from '../choose/index.ts'
import type { Fleet, VmRequest } from '../fleet/index.ts'
import { type BindingResource, bindingResources } from './binding.ts'
import { upperBound } from './bound.ts'

export interface CapacityOptions {
  /** Equal seeds give equal answers. */
  readonly seed: number
  readonly weights?: ChooseWeights | undefined
  /** Fraction of the usual search effort. Default: 1, which takes a second or two. */
  readonly effort?: number
}

/** The remaining capacity of a fleet. */
export interface Capacity {
  /**
   * Copies that were found to fit without moving existing workloads; Infinity if the request fits
   * and uses no resources.
   */
  readonly count: number
  /** No arrangement of the new copies fits more than this. */
  readonly upperBound: number
  /** The resource that runs out first; undefined if nothing limits the copies. */
  readonly bindingResource: string | undefined
  /** All resources and constraints that limit the request, the most limiting first. */
  readonly resources: readonly BindingResource[]
}

/**
 * Counts how many more copies of a VM fit, and finds the resource that runs out first. The fleet is
 * not modified. Each copy also reserves failover capacity, unless its failover mode is 'None' or
 * the fleet reserves none for any resource.
 */
export function countCapacity(
  fleet: Fleet,
  request: VmRequest,
  options: CapacityOptions,
): Capacity {
  const { effort = 1 } = options
  const bound = upperBound(fleet, request, { effort })
  const counted = countUpToBound(fleet, request, options, bound)
  const resources = bindingResources(fleet, request, counted.upperBound, effort)
  return { ...counted, bindingResource: resources[0]?.name, resources }
}

/** Maximum copies placed one by one, and by the pair search. More are placed in blocks. */
const MAX_SINGLES = 4_000
const MAX_PAIRS = 20_000
/** Up to this many copies are never placed in blocks, however low the effort. */
const MIN_BLOCK_THRESHOLD = 200

/**
 * Counts the copies of a VM that fit by simulating their placement. `bound` is a known upper bound
 * on the count, which selects the method. It is returned too, tightened if possible.
 */
function countUpToBound(
  fleet: Fleet,
  request: VmRequest,
  options: FillOptions,
  bound: number,
): Pick<Capacity, 'count' | 'upperBound'> {
  if (bound === 0) return { count: 0, upperBound: 0 }

  if (bound === Infinity) {
    // The VM uses no resources: if one copy fits, any number does.
    const fits = fillWithBound(fleet, request, { ...options, limit: 1 }).choices.length > 0
    return { count: fits ? Infinity : 0, upperBound: fits ? Infinity : 0 }
  }

  const { effort = 1 } = options
  const blockThreshold = effort * (isPairRequest(request) ? MAX_PAIRS : MAX_SINGLES)
  if (bound > Math.max(MIN_BLOCK_THRESHOLD, blockThreshold)) {
    // Too many copies to place individually, so place blocks of copies as large VMs.
    return { count: countInBlocks(fleet, request, bound, options), upperBound: bound }
  }

  // VMs that occupy exactly two nodes have a specialized search, which computes its own bound.
  // Other VMs are placed one by one, with `bound` as the limit.
  const fillOptions = isPairRequest(request) ? options : { ...options, limit: bound }
  const filling = fillWithBound(fleet, request, fillOptions)
  return {
    count: filling.choices.length,
    upperBound: Math.min(bound, filling.bound ?? Infinity),
  }
}

/** The remaining capacity of one failure domain. */
export interface DomainCapacity {
  /** Value of the label. */
  readonly domain: string
  /** Copies that fit if all run in this domain. Their failover nodes may be in other domains. */
  readonly count: number
  readonly upperBound: number
}

/**
 * Counts how many more copies fit in each domain of a node label, if only that domain is filled.
 * Domains are listed in node order. Nodes without the label are left out.
 */
export function countByDomain(
  fleet: Fleet,
  request: VmRequest,
  label: string,
  options: CapacityOptions,
): DomainCapacity[] {
  const domains = fleet.domainsOf(label)
  const nameByDomain = new Map<number, string>()
  for (const [node, domain] of domains.entries()) {
    const { labels, name } = fleet.nodes[node]!
    // With the empty label, each node is its own domain and gives it its name.
    if (domain >= 0 && !nameByDomain.has(domain)) nameByDomain.set(domain, labels[label] ?? name)
  }

  const effort = (options.effort ?? 1) / nameByDomain.size
  return [...nameByDomain].map(([domain, name]) => {
    const within = Uint8Array.from(domains, (other) => Number(other === domain))
    const bound = upperBound(fleet, request, { within, effort })
    const counted = countUpToBound(fleet, request, { ...options, within, effort }, bound)
    return { domain: name, ...counted }
  })
}
