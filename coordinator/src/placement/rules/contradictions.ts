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

function nodeContradictions({ excludedNodes, nodes }: PlacementRules): string[] {
  if (nodes.length === 0 || !nodes.every((node) => excludedNodes.includes(node))) return []
  return [`node ${abbreviateNames(nodes)} is both required and excluded`]
}

function affinityContradictions({ affinities }: PlacementRules): string[] {
  const required = affinities.filter(({ strength }) => strength === 'Required')
  return required.flatMap((a, index) =>
    required.slice(index + 1).flatMap((b) => {
      if (a.relation === b.relation || a.target !== b.target) return []
      if (a.failureDomain !== b.failureDomain || a.labelSelector !== b.labelSelector) return []

      const commonNames = a.names.filter((name) => b.names.includes(name))
      if (commonNames.length === 0 && a.names.length + b.names.length > 0) return []

      const targets = commonNames.length > 0 ? commonNames.join(', ') : `"${a.labelSelector}"`
      const domain = a.failureDomain === '' ? 'node' : shortLabel(a.failureDomain)
      return [`its rules require both the same ${domain} as ${targets} and a different one`]
    }),
  )
}

function replicaContradictions(rules: readonly ReplicaRule[]): string[] {
  return rules.flatMap(({ failureDomain, mode }, index) => {
    if (mode === 'PreferDifferent') return []

    const other = rules
      .slice(index + 1)
      .find((rule) => rule.failureDomain === failureDomain && rule.mode !== mode)
    if (!other || other.mode === 'PreferDifferent') return []
    return [`its replicas must be on the same and on different ${shortLabel(failureDomain)}s`]
  })
}

/** Describes why a volume would not fit even in an empty cluster with the same nodes and pools. */
export function volumeContradictions(view: FleetView, volume: CompiledVolume): string[] {
  const { fleet } = view
  const { replicas, request } = volume
  const nodes = new Set(fleet.poolNode)
  if (nodes.size === 0) return []

  const contradictions: string[] = []
  if (replicas > nodes.size) {
    contradictions.push(
      `${replicas} replicas need ${replicas} nodes with pools, there are ${nodes.size}`,
    )
  }

  return [
    ...contradictions,
    ...domainContradictions(view, volume, nodes),
    ...sizeContradictions(view, request),
  ]
}

function domainContradictions(
  view: FleetView,
  { replicas, request }: CompiledVolume,
  nodes: ReadonlySet<number>,
): string[] {
  if (replicas < 2) return []
  return request.spread.flatMap(({ domains, maximumPerDomain, mode }) => {
    const nodesByDomain = new Map<number, number>()
    for (const node of nodes) {
      if (domains[node]! >= 0) {
        nodesByDomain.set(domains[node]!, (nodesByDomain.get(domains[node]!) ?? 0) + 1)
      }
    }

    const label = labelOf(view, domains)
    if (mode === 'Different') {
      const maxReplicas = [...nodesByDomain.values()].reduce(
        (sum, count) => sum + Math.min(count, maximumPerDomain),
        0,
      )
      if (maxReplicas >= replicas) return []

      const neededDomains = Math.ceil(replicas / maximumPerDomain)
      return [
        nodesByDomain.size < neededDomains
          ? `${replicas} replicas need ${neededDomains} ${label}s, ${nodesByDomain.size} exist`
          : `${replicas} replicas with at most ${maximumPerDomain} in one ${label} need more nodes: only ${maxReplicas} can be placed`,
      ]
    }

    const largest = Math.max(0, ...nodesByDomain.values())
    if (mode !== 'Same' || largest >= replicas) return []
    return [
      `${replicas} replicas in one ${label} need ${replicas} nodes there, the largest has ${largest}`,
    ]
  })
}

/** Name of the label that gave these domains. */
function labelOf(view: FleetView, domains: Int32Array): string {
  if (domains === view.modules()) return 'version of DRBD'

  const labels = new Set(view.fleet.nodes.flatMap(({ labels }) => Object.keys(labels)))
  for (const label of labels) {
    if (view.domains(label, true) === domains || view.domains(label, false) === domains) {
      return shortLabel(label)
    }
  }

  return 'domain'
}

/** Reports a volume that is larger than every allowed pool, or every pool if none is allowed. */
function sizeContradictions(
  { fleet }: FleetView,
  { pools: allowed, sizeBytes }: CompiledVolume['request'],
): string[] {
  const allRows = [...fleet.poolCapacity.keys()]
  const usable = allRows.filter((row) => allowed?.[row] !== 0)
  const rows = usable.length > 0 ? usable : allRows
  const capacityOf = (row: number) => Math.max(0, fleet.poolCapacity[row]!)
  const [largest] = rows.toSorted((a, b) => capacityOf(b) - capacityOf(a))
  if (largest === undefined || sizeBytes <= capacityOf(largest)) return []

  const { node, name } = fleet.pools[largest]!
  const largestPool = `${fleet.nodes[node]!.name}/${name} with ${formatSize(capacityOf(largest))}`
  const coversAllPools = rows.length === allRows.length
  const totalBytes = rows.reduce((bytes, row) => bytes + capacityOf(row), 0)
  const totalHint =
    sizeBytes <= totalBytes
      ? `; all ${coversAllPools ? 'pools' : 'of these'} together have ${formatSize(totalBytes)}, but a replica must fit in one pool`
      : ''

  return [
    `${formatSize(sizeBytes)} is more than the largest pool ${coversAllPools ? '' : 'it may use '}can ` +
      `provision, ${largestPool}${totalHint}`,
  ]
}
