/** Explains placement rules that no amount of free capacity could satisfy. */
import { formatSize, type PlacementRules, type ReplicaRule } from '@keelson/shared/model'
import type { FleetView } from '../view/index.ts'
import { shortLabel } from './affinity.ts'
import type { CompiledVolume } from './compiled.ts'
import { abbreviateNames } from './node-rules.ts'

/** What the rules of one demand say against each other. */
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

      const both = a.names.filter((name) => b.names.includes(name))
      if (both.length === 0 && a.names.length + b.names.length > 0) return []

      const whom = both.length > 0 ? both.join(', ') : `"${a.labelSelector}"`
      const domain = a.failureDomain === '' ? 'node' : shortLabel(a.failureDomain)
      return [`its rules require both the same ${domain} as ${whom} and a different one`]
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

/** What nodes, domains and pools of the cluster cannot give, however empty they were. */
export function volumeContradictions(view: FleetView, volume: CompiledVolume): string[] {
  const { fleet } = view
  const { replicas, request } = volume
  const nodes = new Set(fleet.poolNode)
  if (nodes.size === 0) return []

  const found: string[] = []
  if (replicas > nodes.size) {
    found.push(`${replicas} replicas need ${replicas} nodes with pools, there are ${nodes.size}`)
  }

  return [
    ...found,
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
    const counts = new Map<number, number>()
    for (const node of nodes) {
      if (domains[node]! >= 0) counts.set(domains[node]!, (counts.get(domains[node]!) ?? 0) + 1)
    }

    const label = labelOf(view, domains)
    if (mode === 'Different') {
      const places = [...counts.values()].reduce((sum, n) => sum + Math.min(n, maximumPerDomain), 0)
      if (places >= replicas) return []

      const needed = Math.ceil(replicas / maximumPerDomain)
      return [
        counts.size < needed
          ? `${replicas} replicas need ${needed} ${label}s, ${counts.size} exist`
          : `${replicas} replicas with at most ${maximumPerDomain} in one ${label} need more nodes: only ${places} can be placed`,
      ]
    }

    const largest = Math.max(0, ...counts.values())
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

/** Only pools that the volume may use count, if there are any. */
function sizeContradictions(
  { fleet }: FleetView,
  { pools: allowed, sizeBytes }: CompiledVolume['request'],
): string[] {
  const all = [...fleet.poolCapacity.keys()]
  const usable = all.filter((row) => allowed?.[row] !== 0)
  const rows = usable.length > 0 ? usable : all
  const capacityOf = (row: number) => Math.max(0, fleet.poolCapacity[row]!)
  const [largest] = rows.toSorted((a, b) => capacityOf(b) - capacityOf(a))
  if (largest === undefined || sizeBytes <= capacityOf(largest)) return []

  const { node, name } = fleet.pools[largest]!
  const where = `${fleet.nodes[node]!.name}/${name} with ${formatSize(capacityOf(largest))}`
  const isAny = rows.length === all.length
  const sum = rows.reduce((bytes, row) => bytes + capacityOf(row), 0)
  const together =
    sizeBytes <= sum
      ? `; all ${isAny ? 'pools' : 'of these'} together have ${formatSize(sum)}, but a replica must fit in one pool`
      : ''

  return [
    `${formatSize(sizeBytes)} is more than the largest pool ${isAny ? '' : 'it may use '}can ` +
      `provision, ${where}${together}`,
  ]
}
