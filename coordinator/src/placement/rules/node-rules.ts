/** Node filters that VMs and volumes share: selectors, schedulability and taints. */
import {
  BLOCKED,
  CONFORMANT,
  formatTaint,
  isOutsideUpgradeWindow,
  type PlacementRules,
  parseSelector,
  SOUND_CONDITION,
  SYSTEM_DISK_FULL,
  type Taint,
  type Toleration,
} from '@keelson/shared/model'
import type { FleetView, Rule } from '../view/index.ts'

/** A soft rule, which affects a node's score but never excludes the node. */
export interface Preference {
  readonly weight: number
  /** How well the node satisfies it: 1 fully, 0 not at all. */
  readonly satisfaction: (node: number) => number
}

/** Filters nodes by the demand's allowed nodes, excluded nodes and label selector. */
export function selectionRules(view: FleetView, rules: PlacementRules): Rule[] {
  const { excludedNodes, nodeSelector, nodes: allowedNodes } = rules
  const { nodes: fleetNodes } = view.fleet
  const filters: Rule[] = []
  if (allowedNodes.length > 0) {
    const allowed = new Set(allowedNodes)
    const reason = `only ${abbreviateNames(allowedNodes)} may be used`
    filters.push({
      name: 'selected-node',
      check: (node) => (allowed.has(fleetNodes[node]!.name) ? null : reason),
    })
  }

  if (excludedNodes.length > 0) {
    const excluded = new Set(excludedNodes)
    filters.push({
      name: 'excluded-node',
      check: (node) =>
        excluded.has(fleetNodes[node]!.name) ? 'node is excluded by the request' : null,
    })
  }

  if (nodeSelector !== '') {
    const selects = parseSelector(nodeSelector)
    const reason = `node labels do not match "${nodeSelector}"`
    filters.push({
      name: 'node-labels',
      check: (node) => (selects(fleetNodes[node]!.labels) ? null : reason),
    })
  }

  return filters
}

/** Requires a node that is online, not cordoned, free of untolerated taints and healthy. */
export function nodeRules({ nodes }: FleetView, tolerations: readonly Toleration[]): Rule[] {
  return [
    {
      name: 'node-online',
      check(node) {
        const record = nodes[node]
        if (record?.status.phase === 'Online') return null
        return record ? `node is ${record.status.phase}` : 'node is gone'
      },
    },
    {
      name: 'node-schedulable',
      check: (node) =>
        nodes[node]?.spec.schedulable === false ? 'node is not schedulable (cordoned)' : null,
    },
    {
      name: 'agent-version',
      check(node) {
        const version = nodes[node]?.status.agentVersion ?? ''
        return isOutsideUpgradeWindow(version) ? `agent ${version} must be upgraded first` : null
      },
    },
    {
      name: 'taint',
      check(node) {
        const taints = nodes[node]?.spec.taints
        const taint = taints?.find(
          (candidate) =>
            candidate.effect !== 'PreferNoSchedule' && !isTolerated(candidate, tolerations),
        )

        return taint ? `taint ${formatTaint(taint)} is not tolerated` : null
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
        const health = conditions?.find(({ type }) => type === SOUND_CONDITION)
        return health?.status === 'False' ? health.message : null
      },
    },
    {
      // An agent acts only on a desired state that it has stored.
      name: 'system-disk',
      check(node) {
        const full = nodes[node]?.status.conditions.find(
          ({ reason }) => reason === SYSTEM_DISK_FULL,
        )

        return full ? `system disk is full or cannot be written: ${full.message}` : null
      },
    },
  ]
}

/** Prefers nodes that have no untolerated PreferNoSchedule taint. */
export function taintPreferences(
  { nodes, tainted }: FleetView,
  tolerations: readonly Toleration[],
): Preference[] {
  const avoided = new Set<number>()
  for (const node of tainted) {
    for (const taint of nodes[node]?.spec.taints ?? []) {
      if (taint.effect === 'PreferNoSchedule' && !isTolerated(taint, tolerations)) {
        avoided.add(node)
      }
    }
  }

  return avoided.size === 0
    ? []
    : [{ weight: 1, satisfaction: (node) => Number(!avoided.has(node)) }]
}

/** In a toleration, an empty key and an absent value or effect match every taint. */
function isTolerated(taint: Taint, tolerations: readonly Toleration[]): boolean {
  return tolerations.some(
    ({ effect, key, value }) =>
      (key === '' || key === taint.key) &&
      (value === undefined || value === taint.value) &&
      (effect === undefined || effect === taint.effect),
  )
}

/** Lists at most `limit` names: "a, b, c and 7 more". */
export function abbreviateNames(names: readonly string[], limit = 5): string {
  const omitted = names.length - limit
  return omitted > 0 ? `${names.slice(0, limit).join(', ')} and ${omitted} more` : names.join(', ')
}
