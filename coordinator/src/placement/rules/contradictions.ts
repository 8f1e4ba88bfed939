/** Explains placement rules that no amount of free capacity could satisfy. */
import { formatSize, type PlacementRules, type ReplicaRule } from '@keelson/shared/model'
import type { FleetView } from '../view/index.ts'
import { shortLabel } from './affinity.ts'
import type { CompiledVolume } from './compiled.ts'
import { abbreviateNames } from './node-rules.ts'

/** Describes the rules of a single demand that contradict each other. */
export function ruleContradictions(
  rules: PlacementRules,
  replicaRules: readonly ReplicaRule[] = [],
): string[] {
  return [
    ...nodeContradictions(rules),
    ...affinityContradictions(rules),
    ...rules.groups.flatMap(({ maximumPerDomain, name, relation }) =>
      relation === 'Apart' && maximumPerDomain < 1
        ? [`group "${name}" allows ${maximumPerDomain} members in a domain`]
        : [],
    ),
    ...replicaContradictions(replicaRules),
  ]
}

/** Returns a message if every node in the list of allowed nodes is also excluded. */
function nodeContradictions({ excludedNodes, nodes }: PlacementRules): string[] {
  if (nodes.length === 0 || !nodes.every((node) => excludedNodes.includes(node))) return []
  return [`node ${abbreviateNames(nodes)} is both required and excluded`]
}

/**
 * Returns a message for each required affinity that conflicts with a required anti-affinity,
 * because both have the same targets and failure domain.
 */
function affinityContradictions({ affinities }: PlacementRules): string[] {
  const required = affinities.filter(({ strength }) => strength === 'Required')
  return required.flatMap((a, index) =>
    required.slice(index + 1).flatMap((b) => {
      const areOpposite = a.relation !== b.relation
      const haveSameScope =
        a.target === b.target &&
        a.failureDomain === b.failureDomain &&
        a.labelSelector === b.labelSelector
      if (!areOpposite || !haveSameScope) return []

      const commonNames = a.names.filter((name) => b.names.includes(name))
      const bothSelectByLabelOnly = a.names.length === 0 && b.names.length === 0
      const targetsOverlap = commonNames.length > 0 || bothSelectByLabelOnly
      if (!targetsOverlap) return []

      const targets = commonNames.length > 0 ? commonNames.join(', ') : `"${a.labelSelector}"`
      const domain = a.failureDomain === '' ? 'node' : shortLabel(a.failureDomain)
      return [`its rules require both the same ${domain} as ${targets} and a different one`]
    }),
  )
}

/**
 * Returns a message where rules require replicas in both the same and different failure domains.
 */
function replicaContradictions(rules: readonly ReplicaRule[]): string[] {
  return rules.flatMap(({ failureDomain, mode }, index) => {
    // A mere preference cannot contradict anything.
    if (mode === 'PreferDifferent') return []

    const laterRules = rules.slice(index + 1)
    const oppositeMode = mode === 'Same' ? 'Different' : 'Same'
    const isContradicted = laterRules.some(
      (rule) => rule.failureDomain === failureDomain && rule.mode === oppositeMode,
    )
    if (!isContradicted) return []
    return [`its replicas must be on the same and on different ${shortLabel(failureDomain)}s`]
  })
}

/** Describes why a volume would not fit even in an empty cluster with the same nodes and pools. */
export function volumeContradictions(view: FleetView, volume: CompiledVolume): string[] {
  const { fleet } = view
  const { replicas, request } = volume
  const nodesWithPools = new Set(fleet.poolNode)
  if (nodesWithPools.size === 0) return []

  const contradictions: string[] = []
  if (replicas > nodesWithPools.size) {
    contradictions.push(
      `${replicas} replicas need ${replicas} nodes with pools, there are ${nodesWithPools.size}`,
    )
  }

  return [
    ...contradictions,
    ...domainContradictions(view, volume, nodesWithPools),
    ...sizeContradictions(view, request),
  ]
}

/**
 * Returns a message for each failure domain rule of the volume that the topology cannot satisfy:
 * there are too few domains to spread the replicas over, or no domain is large enough for all.
 */
function domainContradictions(
  view: FleetView,
  { replicas, request }: CompiledVolume,
  nodesWithPools: ReadonlySet<number>,
): string[] {
  if (replicas < 2) return []
  return request.spread.flatMap(({ domains, maximumPerDomain, mode }) => {
    const domainSizes = countNodesPerDomain(nodesWithPools, domains)
    const label = labelOf(view, domains)
    if (mode === 'Different') return whyCannotSpread(replicas, maximumPerDomain, domainSizes, label)
    if (mode === 'Same') return whyCannotShareDomain(replicas, domainSizes, label)

    // The remaining mode, PreferDifferent, never prevents a placement.
    return []
  })
}

/** Counts the nodes in each failure domain. Skips nodes without a domain (-1). */
function countNodesPerDomain(nodes: ReadonlySet<number>, domainOfNode: Int32Array): number[] {
  const counts = new Map<number, number>()
  for (const node of nodes) {
    const domain = domainOfNode[node]!
    if (domain >= 0) counts.set(domain, (counts.get(domain) ?? 0) + 1)
  }

  return [...counts.values()]
}

/**
 * Returns a message such as "3 replicas need 3 racks, 2 exist" if the replicas cannot be spread
 * over the failure domains. `domainSizes` has the number of nodes in each domain.
 */
function whyCannotSpread(
  replicas: number,
  maximumPerDomain: number,
  domainSizes: readonly number[],
  label: string,
): string[] {
  const maxReplicas = domainSizes.reduce((sum, size) => sum + Math.min(size, maximumPerDomain), 0)
  if (maxReplicas >= replicas) return []

  const neededDomains = Math.ceil(replicas / maximumPerDomain)
  if (domainSizes.length < neededDomains) {
    return [`${replicas} replicas need ${neededDomains} ${label}s, ${domainSizes.length} exist`]
  }

  return [
    `${replicas} replicas with at most ${maximumPerDomain} in one ${label} need more nodes: only ${maxReplicas} can be placed`,
  ]
}

/** Returns a message if no domain has a node for each replica. `domainSizes` are node counts. */
function whyCannotShareDomain(
  replicas: number,
  domainSizes: readonly number[],
  label: string,
): string[] {
  const largestDomainSize = Math.max(0, ...domainSizes)
  if (largestDomainSize >= replicas) return []
  return [
    `${replicas} replicas in one ${label} need ${replicas} nodes there, the largest has ${largestDomainSize}`,
  ]
}

/**
 * Finds the name of a kind of failure domain for messages, such as "rack", from the array of each
 * node's domain. The view caches these arrays, so they can be compared by identity.
 */
function labelOf(view: FleetView, domains: Int32Array): string {
  // The rule that replicas need compatible DRBD versions treats each version as a domain.
  const drbdVersionOfNode = view.modules()
  if (domains === drbdVersionOfNode) return 'version of DRBD'

  const label = domainLabelOf(view, domains)
  return label === undefined ? 'domain' : shortLabel(label)
}

/** The label for which the view returns this very array of domains; undefined if there is none. */
export function domainLabelOf(view: FleetView, domains: Int32Array): string | undefined {
  const allLabels = new Set(view.fleet.nodes.flatMap(({ labels }) => Object.keys(labels)))

  // A label has two arrays: with (true) and without (false) a common domain for unlabelled nodes.
  return [...allLabels].find(
    (label) => view.domains(label, true) === domains || view.domains(label, false) === domains,
  )
}

/**
 * Returns a message if the volume is larger than the largest pool that its rules allow. If the
 * rules allow no pool, the volume is compared with all pools instead.
 */
function sizeContradictions(
  { fleet }: FleetView,
  { pools: poolMask, sizeBytes }: CompiledVolume['request'],
): string[] {
  const allPools = [...fleet.poolCapacity.keys()]
  const allowedPools = allPools.filter((pool) => poolMask === undefined || poolMask[pool] !== 0)
  const comparedPools = allowedPools.length > 0 ? allowedPools : allPools
  const capacityOf = (pool: number) => Math.max(0, fleet.poolCapacity[pool]!)
  const [largest] = comparedPools.toSorted((a, b) => capacityOf(b) - capacityOf(a))
  if (largest === undefined || sizeBytes <= capacityOf(largest)) return []

  // For example: "3 TiB is more than the largest pool can provision, n1/ssd with 2 TiB; all pools
  // together have 6 TiB, but a replica must fit in one pool".
  const { node, name } = fleet.pools[largest]!
  const largestPool = `${fleet.nodes[node]!.name}/${name} with ${formatSize(capacityOf(largest))}`
  const coversAllPools = comparedPools.length === allPools.length
  const totalBytes = comparedPools.reduce((bytes, pool) => bytes + capacityOf(pool), 0)
  const totalHint =
    sizeBytes <= totalBytes
      ? `; all ${coversAllPools ? 'pools' : 'of these'} together have ${formatSize(totalBytes)}, but a replica must fit in one pool`
      : ''

  return [
    `${formatSize(sizeBytes)} is more than the largest pool ${coversAllPools ? '' : 'it may use '}can ` +
      `provision, ${largestPool}${totalHint}`,
  ]
}
