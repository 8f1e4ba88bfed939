/**
 * Checks existing volumes against their placement rules, because node labels and storage classes
 * can change.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  isDiskful,
  NO_RULES,
  parseSelector,
  type ReplicaRule,
  type Volume,
} from '@keelson/shared/model'
import { dataReplicas, poolId, type StateView } from '../state/index.ts'
import {
  domainRule,
  restrictToTenantNodes,
  shortLabel,
  volumeIsolation,
  volumeRules,
  withClass,
} from './rules/index.ts'
import { demandOfVolume, type FleetView, fleetView } from './view/index.ts'

/** A rule that a volume's current placement violates. */
export interface BrokenRule {
  /** One sentence with numbers. */
  readonly why: string
  /** Nodes of the replicas of which one must move to satisfy the rule. */
  readonly nodes: readonly string[]
}

/** Rules that apply only to new placements on nodes and pools, not to existing ones. */
const ADMISSION_ONLY_RULES: ReadonlySet<string> = new Set([
  'node-online',
  'node-schedulable',
  'agent-version',
  'taint',
  'hardware',
  'memory-sound',
  'system-disk',
  'replication',
  'pool-ready',
  'pool-sound',
  'pool-open',
  'pool-wear',
  'data-floor',
  'metadata-floor',
])

/** Lists the rules that the current placement of a volume's replicas violates. */
export function brokenVolumeRules(state: StateView, volume: Volume): readonly BrokenRule[] {
  const view = fleetView(state)
  const replicas = dataReplicas(volume)

  try {
    const demand = demandOfVolume(volume)
    const { dynamicRules, staticRules } = volumeRules(view, volume.meta, demand)
    const rules = [...staticRules, ...dynamicRules].filter(
      ({ name }) => !ADMISSION_ONLY_RULES.has(name),
    )

    const misplaced = replicas.flatMap(({ node, pool }): BrokenRule[] => {
      const poolRow = view.poolRow(poolId(node, pool))
      const isUnknownPool = poolRow < 0
      if (isUnknownPool) return []

      // Each check returns null if it passes. Report only the first failure.
      const [why] = rules.flatMap(({ check }) => check(poolRow) ?? [])
      return why === undefined ? [] : [{ why: `its replica on ${node}: ${why}`, nodes: [node] }]
    })

    const nodes = replicas.map(({ node }) => node)
    const domainRules = withClass(view, demand).replicaRules
    const domainViolations = domainRules.flatMap((rule) => brokenSpread(view, rule, nodes) ?? [])
    return [...misplaced, ...domainViolations]
  } catch (error) {
    // Rules that no longer compile, as with a missing storage class, count as broken.
    if (error instanceof KeelsonError) return [{ why: error.message, nodes: [] }]
    throw error
  }
}

/**
 * Describes how a volume's diskful replicas violate tenant rules: a replica is outside the nodes
 * that its tenant may use, or breaks the isolation of any tenant. Undefined if none does.
 */
export function brokenTenantRule(state: StateView, { meta, status }: Volume): string | undefined {
  const { name, tenant = '' } = meta
  const view = fleetView(state)
  const { nodeSelector } = restrictToTenantNodes(state, { tenant, rules: NO_RULES }).rules

  // There is at most one isolation rule, and none if no tenant is isolated.
  const [isolationRule] = volumeIsolation(view, { name, tenant })

  for (const { node, pool } of status.replicas.filter(isDiskful)) {
    const mayUseNode = parseSelector(nodeSelector)(state.nodes.get(node)!.meta.labels)
    if (!mayUseNode) return `tenant "${tenant}" may not use their nodes`

    const poolRow = view.poolRow(poolId(node, pool))
    const isKnownPool = poolRow >= 0
    const why = isKnownPool ? isolationRule?.check(poolRow) : undefined
    if (why) return why
  }

  return undefined
}

/**
 * Checks replicas on these nodes against a mandatory failure domain rule. Returns undefined if they
 * satisfy it. Otherwise returns the offending nodes and a reason, such as "2 of its 3 replicas are
 * in rack a, at most 1 allowed".
 */
function brokenSpread(
  view: FleetView,
  rule: ReplicaRule,
  nodes: readonly string[],
): BrokenRule | undefined {
  const { failureDomain, maximumPerDomain, mode } = rule
  const isMandatory = mode !== 'PreferDifferent'
  const hasDomainLabel = failureDomain !== ''
  if (!isMandatory || !hasDomainLabel || nodes.length < 2) return undefined

  // Nodes without the label count as one failure domain, and unknown nodes as another (-1).
  const mergeUnlabelled = true
  const { domains } = domainRule(view, rule, mergeUnlabelled)
  const nodesByDomain = Map.groupBy(nodes, (node) => domains[view.fleet.nodeRow(node)] ?? -1)

  const labelName = shortLabel(failureDomain)
  const domainNameOf = ([node]: readonly string[]) =>
    view.state.nodes.get(node!)?.meta.labels[failureDomain] ?? 'unknown'

  // The domain with the most replicas decides: under 'Same', the replicas outside it are misplaced,
  // and under 'Different', it must not exceed the limit.
  const groups = [...nodesByDomain.values()].sort((a, b) => b.length - a.length)
  const [largestGroup = [], ...otherGroups] = groups
  if (mode === 'Same') {
    if (otherGroups.length === 0) return undefined

    const names = groups.map(domainNameOf).join(' and ')
    return {
      why: `its replicas are in ${labelName} ${names}, but must share one`,
      nodes: otherGroups.flat(),
    }
  }

  if (largestGroup.length <= maximumPerDomain) return undefined

  const domain = `${labelName} ${domainNameOf(largestGroup)}`
  const why = `${largestGroup.length} of its ${nodes.length} replicas are in ${domain}`
  return { why: `${why}, at most ${maximumPerDomain} allowed`, nodes: largestGroup }
}
