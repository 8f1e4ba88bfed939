/**
 * Converts a volume's placement requirements and storage class to the scheduler's input: masks of
 * allowed pools, and sizes.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  formatSize,
  parseSelector,
  RACK_LABEL,
  type ReplicaRule,
  type ReplicationPolicy,
  SOUND_CONDITION,
  type StorageClassSpec,
  type VolumeDemand,
  whyPoolClosed,
} from '@keelson/shared/model'
import { replicationProblem } from '../../state/index.ts'
import type { DomainRule } from '../fleet/index.ts'
import { type EffectivePolicy, guaranteeRules, isEnforced } from '../policy/index.ts'
import type { PlacementSubject } from '../types.ts'
import type { FleetView, Mask, Rule } from '../view/index.ts'
import { compileAffinityRules, shortLabel } from './affinity.ts'
import {
  buildRuleMask,
  type CompiledVolume,
  type CompileOptions,
  seedFrom,
  weighPreferences,
} from './compiled.ts'
import { ruleContradictions } from './contradictions.ts'
import { whyCopyDoesNotFit } from './copy-space.ts'
import { nodeRules, selectionRules, taintPreferences } from './node-rules.ts'
import { chooseSectorBytes, sectorRulesFor } from './sector-size.ts'
import { restrictToTenantNodes, volumeIsolation } from './tenant-rules.ts'

/** A volume's demand, with unset fields filled in from its storage class. */
export interface ResolvedVolumeDemand extends VolumeDemand {
  readonly poolSelector: string
  readonly encryptionRequiredBy: 'class' | 'volume' | undefined
  /** The rules of the storage class, the volume and enforced guarantees. */
  readonly replicaRules: readonly ReplicaRule[]
  /** Absent if there is no storage class, or the class uses the default replication settings. */
  readonly replication?: ReplicationPolicy
}

/**
 * Compiles a volume's requirements to a scheduler request: the allowed pools, the size and the
 * failure domain rules for its replicas. Raises NOT_FOUND for an unknown storage class,
 * FAILED_PRECONDITION for a group whose members have different rules, and INVALID_ARGUMENT for a
 * malformed selector.
 */
export function compileVolume(
  view: FleetView,
  subject: PlacementSubject,
  demand: VolumeDemand,
  options: CompileOptions = {},
): CompiledVolume {
  const { replicated: joinsExistingReplicas = false } = options
  const { name, uid } = subject
  const { nodeCount, poolCount, poolNode } = view.fleet

  const ruleSet = volumeRules(view, subject, demand, options)
  const { mergeUnlabelled, policy, staticRules } = ruleSet
  const affinityPreferences = ruleSet.affinity.preferences
  const { replicaRules, replicas, rules: ownRules, sizeBytes } = ruleSet.resolvedDemand

  // The mask flags the pools that pass all rules.
  const maskKey = staticRulesCacheKey(view, ruleSet, joinsExistingReplicas)
  const maskWith = (rules: readonly Rule[]): Mask =>
    buildRuleMask(view.poolMasks, maskKey, staticRules, rules, poolCount)

  const sectorRules = sectorRulesFor(view, subject, options.sectorBytes, () =>
    replicas > 1
      ? chooseSectorBytes(view, maskWith(ruleSet.dynamicRules).open, sizeBytes)
      : undefined,
  )

  const dynamicRules = [...ruleSet.dynamicRules, ...sectorRules]
  const mask = maskWith(dynamicRules)
  const preferences = weighPreferences(
    [...taintPreferences(view, ownRules.tolerations), ...affinityPreferences],
    nodeCount,
  )

  // With `mergeUnlabelled`, nodes that lack a rule's label count as one failure domain instead of
  // being rejected, and the result warns about them.
  const spread = [
    ...replicaRules.map((rule) => domainRule(view, rule, mergeUnlabelled)),
    ...sameDrbdVersionRule(view, replicas),
  ]

  const isUnreplicated = replicas === 1 && !joinsExistingReplicas

  return {
    subject: `volume/${name}`,
    policy,
    rules: [...staticRules, ...dynamicRules],
    mask,
    contradictions: ruleContradictions(ownRules, replicaRules),
    warnings: [
      ...(mergeUnlabelled ? labelWarnings(view, replicaRules, mask.open, poolNode) : []),
      ...(isUnreplicated && isEnforced(policy)
        ? [`volume/${name} has 1 replica: no guarantee covers it`]
        : []),
    ],
    guaranteed: guaranteeRules(policy, replicas),
    preferences,
    replicas,
    seed: seedFrom(uid) % Math.max(1, nodeCount),
    request: {
      name,
      sizeBytes,
      replicas,
      pools: mask.open,
      spread,
      preference: preferences?.byNode,
    },
  }
}

/**
 * The key under which the results of a volume's static pool filters are cached. None of them
 * depends on the size, so the size is zeroed to let volumes of all sizes share an entry.
 */
function staticRulesCacheKey(
  view: FleetView,
  { demandBeforeClass: demand }: ReturnType<typeof volumeRules>,
  joinsExistingReplicas: boolean,
): string {
  const classMeta = classOf(view, demand)?.meta
  const classVersion = classMeta ? `${classMeta.uid}@${classMeta.resourceVersion}` : ''
  return JSON.stringify([classVersion, joinsExistingReplicas, { ...demand, sizeBytes: 0 }])
}

/**
 * Builds a volume's pool filters without evaluating them. Static rules depend only on the pool and
 * its node; dynamic rules also depend on other workloads, including `others`, which are planned but
 * not in the state yet. Also returns the intermediate results that `compileVolume` needs, and
 * raises the same errors as that function.
 */
export function volumeRules(
  view: FleetView,
  { name, labels = {} }: PlacementSubject,
  demand: VolumeDemand,
  { copyBytes = 0, others, replicated: joinsExistingReplicas = false }: CompileOptions = {},
) {
  const demandBeforeClass = restrictToTenantNodes(view.state, demand)
  const resolved = withClass(view, demandBeforeClass)
  const policy = view.policy(resolved)

  // With 'Warn', nodes that lack a failure domain label count as one domain, and are not rejected.
  const mergeUnlabelled = policy.missingLabelAction === 'Warn'
  const { rules, tenant } = resolved
  const workload = { kind: 'Volume', name, tenant, labels, rules } as const
  const affinity = compileAffinityRules(view, workload, mergeUnlabelled, others)

  const staticRules = staticVolumeRules(view, resolved, policy, joinsExistingReplicas)
  const dynamicRules = [
    ...affinity.rules.map((rule) => nodeRuleForPools(view, rule)),
    ...volumeIsolation(view, workload),
    ...(copyBytes > 0 ? [copySpaceRule(view, policy, copyBytes)] : []),
  ]

  return {
    /** The demand with the tenant's node selectors applied. */
    demandBeforeClass,
    /** The demand with the storage class applied as well. */
    resolvedDemand: resolved,
    dynamicRules,
    affinity,
    policy,
    mergeUnlabelled,
    staticRules,
  }
}

/** The requested storage class; undefined if none is named. Raises NOT_FOUND if it is unknown. */
function classOf({ state }: FleetView, { storageClass: name }: VolumeDemand) {
  if (name === '') return undefined

  const storageClass = state.classes.get(name)
  if (!storageClass) throw new KeelsonError('NOT_FOUND', `class "${name}" does not exist`)
  return storageClass
}

const NO_CLASS: StorageClassSpec = {
  failureDomain: RACK_LABEL,
  failureDomainMode: 'PreferDifferent',
  poolKinds: [],
  poolSelector: '',
  pool: '',
  replicas: 1,
}

/**
 * Merges a volume's requirements with its storage class. The class supplies the replica count, pool
 * and pool kinds where the volume leaves them unset (0 or empty). Failure domain rules from all
 * sources apply together. Raises NOT_FOUND if the class does not exist.
 */
export function withClass(view: FleetView, demand: VolumeDemand): ResolvedVolumeDemand {
  const classSpec = classOf(view, demand)?.spec ?? NO_CLASS
  const { failureDomain, failureDomainMode, replication } = classSpec

  const classRule = { failureDomain, mode: failureDomainMode, maximumPerDomain: 1 }
  const replicas = demand.replicas || classSpec.replicas
  const rulesFromGuarantees = guaranteeRules(view.policy(demand), replicas)
  const encryptionByVolume = demand.encrypted ? 'volume' : undefined

  return {
    ...demand,
    replicas,
    pool: demand.pool || classSpec.pool,
    poolKinds: demand.poolKinds.length > 0 ? demand.poolKinds : classSpec.poolKinds,
    poolSelector: classSpec.poolSelector,
    encryptionRequiredBy: classSpec.encrypted ? 'class' : encryptionByVolume,
    replicaRules: [
      classRule,
      ...demand.replicaRules,
      ...affinityGroupReplicaRules(demand),
      ...rulesFromGuarantees,
    ],
    ...(replication && { replication }),
  }
}

/**
 * Returns a rule that keeps all of a volume's replicas in one failure domain, for each required
 * affinity group that the volume is in. Groups at node level (empty `failureDomain`) are skipped,
 * because replicas cannot share a node.
 */
function affinityGroupReplicaRules({ rules }: VolumeDemand): ReplicaRule[] {
  return rules.groups.flatMap(({ failureDomain, relation, strength }) =>
    relation === 'Together' && strength === 'Required' && failureDomain !== ''
      ? { failureDomain, mode: 'Same' as const, maximumPerDomain: 1 }
      : [],
  )
}

/** Converts a node rule to a rule on the nodes' pools. */
function nodeRuleForPools({ fleet }: FleetView, { check, name }: Rule): Rule {
  const { poolNode } = fleet
  return { name, check: (pool) => check(poolNode[pool]!) }
}

/**
 * The pool filters for a volume that depend only on the pool and its node, in the order they are
 * checked. Provisionable space and affinity are checked elsewhere.
 */
function staticVolumeRules(
  view: FleetView,
  resolved: ResolvedVolumeDemand,
  policy: EffectivePolicy,
  joinsExistingReplicas: boolean,
): Rule[] {
  const { rules } = resolved
  const isReplicated =
    joinsExistingReplicas || resolved.replicas > 1 || resolved.replication?.always === true

  const limitsWear = policy.maxWearPercent > 0

  const toPoolRule = (nodeRule: Rule) => nodeRuleForPools(view, nodeRule)
  return [
    ...selectionRules(view, rules).map(toPoolRule),
    ...poolSelectionRules(view, resolved),
    ...nodeRules(view, rules.tolerations).map(toPoolRule),
    ...poolConditionRules(view, policy),
    ...(limitsWear ? [wearRule(view, policy)] : []),
    ...(isReplicated ? [replicationRule(view, resolved)] : []).map(toPoolRule),
    ...labelRules(view, resolved, policy).map(toPoolRule),
  ]
}

/**
 * The filters for the pool name, kind, encryption and labels that a volume or its class requires.
 */
function poolSelectionRules({ pools }: FleetView, resolved: ResolvedVolumeDemand): Rule[] {
  const { pool: poolName, poolKinds, poolSelector } = resolved
  const rules: Rule[] = []
  if (poolName !== '') {
    rules.push({
      name: 'pool-name',
      check(poolRow) {
        const { name } = pools[poolRow]!.pool.meta
        return name === poolName ? null : `pool is "${name}", needs "${poolName}"`
      },
    })
  }

  if (poolKinds.length > 0) {
    rules.push({
      name: 'pool-kind',
      check(poolRow) {
        const { kind } = pools[poolRow]!.pool.spec
        if (poolKinds.includes(kind)) return null
        return `pool kind is ${kind}, needs ${poolKinds.join(' or ')}`
      },
    })
  }

  if (resolved.encryptionRequiredBy) {
    rules.push({
      name: 'pool-encrypted',
      check: (poolRow) =>
        pools[poolRow]!.pool.spec.encryption
          ? null
          : `pool is not encrypted, which the ${resolved.encryptionRequiredBy} requires`,
    })
  }

  if (poolSelector !== '') {
    const selects = parseSelector(poolSelector)
    rules.push({
      name: 'pool-labels',
      check: (poolRow) =>
        selects(pools[poolRow]!.pool.meta.labels)
          ? null
          : `pool labels do not match "${poolSelector}" of the class`,
    })
  }

  return rules
}

/** Requires a pool with enough physical space for `copyBytes` of existing data. */
function copySpaceRule({ pools }: FleetView, policy: EffectivePolicy, copyBytes: number): Rule {
  return {
    name: 'copy-space',
    check: (poolRow) => whyCopyDoesNotFit(pools[poolRow]!, policy, copyBytes),
  }
}

/** Rejects a pool whose disk wear exceeds the policy's limit. A pool with unknown wear passes. */
function wearRule({ pools }: FleetView, { maxWearPercent }: EffectivePolicy): Rule {
  return {
    name: 'pool-wear',
    check(poolRow) {
      const { wearPercent = 0 } = pools[poolRow]!.pool.status
      if (wearPercent <= maxWearPercent) return null
      return `a disk has used ${wearPercent} % of its endurance, maxWearPercent is ${maxWearPercent}`
    },
  }
}

/**
 * Requires a pool that is ready, healthy and open for new replicas, and that has the policy's
 * minimum of free data and metadata space. Each check returns null, or the reason for rejection.
 */
function poolConditionRules({ pools }: FleetView, policy: EffectivePolicy): Rule[] {
  const { minFreeDataPercent, minFreeMetadataPercent, minFreeThickPercent } = policy
  return [
    {
      name: 'pool-ready',
      check(poolRow) {
        const { conditions, phase } = pools[poolRow]!.pool.status
        if (phase === 'Ready') return null

        const detail = conditions.find((condition) => condition.type === 'Ready')?.message
        return `pool is ${phase}${detail ? `: ${detail}` : ''}`
      },
    },
    {
      name: 'pool-sound',
      check(poolRow) {
        const { conditions } = pools[poolRow]!.pool.status
        const health = conditions.find(({ type }) => type === SOUND_CONDITION)
        return health?.status === 'False' ? health.message : null
      },
    },
    {
      name: 'pool-open',
      check: (poolRow) => whyPoolClosed(pools[poolRow]!.pool) ?? null,
    },
    {
      name: 'data-floor',
      check(poolRow) {
        const { freeBytes, thin, totalBytes } = pools[poolRow]!
        const minFreePercent = thin ? minFreeDataPercent : minFreeThickPercent
        if (freeBytes * 100 >= totalBytes * minFreePercent) return null
        return `${formatSize(freeBytes)} of ${formatSize(totalBytes)} physically free, the minimum is ${minFreePercent} %`
      },
    },
    {
      name: 'metadata-floor',
      check(poolRow) {
        // A pool that reports no metadata space passes, with 0 of 0 bytes free.
        const { metadataFreeBytes = 0, metadataTotalBytes = 0 } = pools[poolRow]!.pool.status
        if (metadataFreeBytes * 100 >= metadataTotalBytes * minFreeMetadataPercent) return null

        const freeOfTotal = `${formatSize(metadataFreeBytes)} of ${formatSize(metadataTotalBytes)}`
        return `${freeOfTotal} of pool metadata space free, the minimum is ${minFreeMetadataPercent} %`
      },
    },
  ]
}

/** Requires a node whose DRBD supports the replica count and, if the class needs it, quorum. */
export function replicationRule(
  { nodes }: FleetView,
  { replicas, replication = {} }: Pick<ResolvedVolumeDemand, 'replicas' | 'replication'>,
): Rule {
  const { always = false, quorum } = replication
  const needsQuorum = quorum === 'Majority'

  // Why the volume needs DRBD, for the rejection message. The default is for an added replica.
  let reason = 'its replica joins others'
  if (needsQuorum) reason = 'its class requires quorum'
  else if (replicas > 1) reason = `${replicas} replicas are requested`
  else if (always) reason = 'its class always replicates'

  return {
    name: 'replication',
    check(node) {
      const problem = replicationProblem(nodes[node], { hosts: replicas, quorum: needsQuorum })
      return problem === undefined ? null : `${problem}, and ${reason}`
    },
  }
}

/**
 * Keeps all of a volume's replicas on nodes with the same DRBD version, because 8.4 and 9 cannot
 * share a volume. Each version is treated as a failure domain. Returns no rule for a single
 * replica, or if the cluster has only one version (`view.modules()` is then undefined).
 */
function sameDrbdVersionRule(view: FleetView, replicas: number): DomainRule[] {
  const domains = replicas > 1 ? view.modules() : undefined
  return domains ? [{ domains, mode: 'Same', maximumPerDomain: 1 }] : []
}

/**
 * Builds the filter that rejects nodes without a label, such as "rack", that a mandatory replica
 * rule needs. Returns no filter for a single replica, or if the policy only warns about this.
 */
function labelRules(
  view: FleetView,
  resolved: ResolvedVolumeDemand,
  policy: EffectivePolicy,
): Rule[] {
  if (resolved.replicas <= 1 || policy.missingLabelAction === 'Warn') return []

  const requiredLabels = resolved.replicaRules
    .filter(({ mode }) => mode !== 'PreferDifferent')
    .map(({ failureDomain }) => failureDomain)
  if (requiredLabels.length === 0) return []

  const { nodes } = view.fleet
  const hasLabelsRule: Rule = {
    name: 'failure-domain',
    check(node) {
      // An empty label makes each node its own failure domain, so no node can lack it.
      const missing = requiredLabels.find(
        (label) => label !== '' && !(label in nodes[node]!.labels),
      )

      return missing === undefined ? null : `node has no label ${missing}`
    },
  }

  return [hasLabelsRule]
}

/** Resolves a replica rule's label to the failure domain of each node row. */
export function domainRule(
  view: FleetView,
  rule: ReplicaRule,
  mergeUnlabelled: boolean,
): DomainRule {
  const { failureDomain, maximumPerDomain, mode } = rule
  return { domains: view.domains(failureDomain, mergeUnlabelled), mode, maximumPerDomain }
}

/**
 * Warns for each mandatory replica rule whose failure domain label is missing on a node with an
 * allowed pool. For example: "2 nodes without label rack count as one rack".
 */
function labelWarnings(
  { fleet }: FleetView,
  rules: readonly ReplicaRule[],
  allowedPools: Uint8Array,
  poolNode: Int32Array,
): string[] {
  return rules.flatMap(({ failureDomain: label, mode }) => {
    const needsLabel = label !== '' && mode !== 'PreferDifferent'
    if (!needsLabel) return []

    const domainOfNode = fleet.domainsOf(label)
    const unlabelledNodes = new Set<number>()
    for (const [poolRow, node] of poolNode.entries()) {
      const lacksLabel = domainOfNode[node]! < 0
      if (allowedPools[poolRow] === 1 && lacksLabel) unlabelledNodes.add(node)
    }

    if (unlabelledNodes.size === 0) return []

    const count = `${unlabelledNodes.size} node${unlabelledNodes.size > 1 ? 's' : ''}`
    return [`${count} without label ${label} count as one ${shortLabel(label)}`]
  })
}
