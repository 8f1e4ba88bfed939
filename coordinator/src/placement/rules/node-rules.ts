/** Node filters that VMs and volumes share: selectors, schedulability and taints. */
import {
  BLOCKED,
  CONFORMANT,
  type PlacementRules,
  parseSelector,
  SOUND_CONDITION,
  type Taint,
  type Toleration,
} from '@keelson/shared/model'
import type { FleetView, Rule } from '../view/index.ts'

/** A rule that is only preferred. */
export interface Preference {
  readonly weight: number
  /** How well the node satisfies it: 1 fully, 0 not at all. */
  readonly keeps: (node: number) => number
}

/** Names and labels the demand asks for. */
export function selectionRules(view: FleetView, rules: PlacementRules): Rule[] {
  const { excludedNodes, nodeSelector, nodes } = rules
  const { nodes: hosts } = view.fleet
  const found: Rule[] = []
  if (nodes.length > 0) {
    const wanted = new Set(nodes)
    const reason = `only ${abbreviateNames(nodes)} may be used`
    found.push({
      name: 'selected-node',
      check: (node) => (wanted.has(hosts[node]!.name) ? null : reason),
    })
  }

  if (excludedNodes.length > 0) {
    const excluded = new Set(excludedNodes)
    found.push({
      name: 'excluded-node',
      check: (node) => (excluded.has(hosts[node]!.name) ? 'node is excluded by the request' : null),
    })
  }

  if (nodeSelector !== '') {
    const selects = parseSelector(nodeSelector)
    const reason = `node labels do not match "${nodeSelector}"`
    found.push({
      name: 'node-labels',
      check: (node) => (selects(hosts[node]!.labels) ? null : reason),
    })
  }

  return found
}

/** Whether nodes take anything new at all. */
export function nodeRules({ nodes }: FleetView, tolerations: readonly Toleration[]): Rule[] {
  return [
    {
      name: 'node-online',
      check(host) {
        const node = nodes[host]
        if (node?.status.phase === 'Online') return null
        return node ? `node is ${node.status.phase}` : 'node is gone'
      },
    },
    {
      name: 'node-schedulable',
      check: (node) =>
        nodes[node]?.spec.schedulable === false ? 'node is not schedulable (cordoned)' : null,
    },
    {
      name: 'taint',
      check(node) {
        const taints = nodes[node]?.spec.taints
        const taint = taints?.find(
          (one) => one.effect !== 'PreferNoSchedule' && !isTolerated(one, tolerations),
        )

        return taint ? `taint ${shown(taint)} is not tolerated` : null
      },
    },
    {
      name: 'hardware',
      check(node) {
        const conditions = nodes[node]?.status.conditions
        const conformance = conditions?.find(({ type }) => type === CONFORMANT)
        return conformance?.reason === BLOCKED ? `hardware is ${conformance.message}` : null
      },
    },
    {
      name: 'memory-sound',
      check(node) {
        const conditions = nodes[node]?.status.conditions
        const sound = conditions?.find(({ type }) => type === SOUND_CONDITION)
        return sound?.status === 'False' ? sound.message : null
      },
    },
  ]
}

/** Nodes without taints that ask, but do not demand, to be left alone. */
export function taintPreferences(
  { nodes, tainted }: FleetView,
  tolerations: readonly Toleration[],
): Preference[] {
  const disliked = new Set<number>()
  for (const node of tainted) {
    for (const taint of nodes[node]?.spec.taints ?? []) {
      if (taint.effect === 'PreferNoSchedule' && !isTolerated(taint, tolerations)) {
        disliked.add(node)
      }
    }
  }

  return disliked.size === 0 ? [] : [{ weight: 1, keeps: (node) => Number(!disliked.has(node)) }]
}

function isTolerated(taint: Taint, tolerations: readonly Toleration[]): boolean {
  return tolerations.some(
    ({ effect, key, value }) =>
      (key === '' || key === taint.key) &&
      (value === undefined || value === taint.value) &&
      (effect === undefined || effect === taint.effect),
  )
}

function shown({ effect, key, value }: Taint): string {
  return `${key}${value === '' ? '' : `=${value}`}:${effect}`
}

/** Some names: "a, b, c and 7 more". */
export function abbreviateNames(names: readonly string[], most = 5): string {
  const more = names.length - most
  return more > 0 ? `${names.slice(0, most).join(', ')} and ${more} more` : names.join(', ')
}
