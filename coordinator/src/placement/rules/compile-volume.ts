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
import type { FleetView, Rule } from '../view/index.ts'
import { compileAffinityRules, shortLabel } from './affinity.ts'
import {
  buildRuleMask,
  type CompiledVolume,
  type CompileOptions,
  seedFromUid,
  weighPreferences,
} from './compiled.ts'
import { ruleContradictions } from './contradictions.ts'
import { whyCopyDoesNotFit } from './copy-space.ts'
import { nodeRules, selectionRules, taintPreferences } from './node-rules.ts'
import { restrictToTenantNodes, volumeIsolation } from './tenant-rules.ts'

/** A demand with the rules of its class where it leaves a choice. */
export interface ResolvedVolumeDemand extends VolumeDemand {
  readonly poolSelector: string
  readonly encryptionRequiredBy: 'class' | 'volume' | undefined
  /** Those of the class, its own, and those of enforced guarantees. */
  readonly replicaRules: readonly ReplicaRule[]
  /** Absent without a class, or where it leaves everything to the defaults. */
  readonly replication?: ReplicationPolicy
}

/**
 * Turns a demand into masks and numbers. Raises NOT_FOUND for a class that does not exist,
 * FAILED_PRECONDITION for a group whose members state differing rules, INVALID_ARGUMENT for
 * selectors that cannot be read.
 */
export function compileVolume(
  view: FleetView,
  subject: PlacementSubject,
  asked: VolumeDemand,
  options: CompileOptions = {},
): CompiledVolume {
  const { replicated = false } = options
  const ruled = volumeRules(view, subject, asked, options)
  const { demand, moving, neighbours, policy, shared, standing, wanted } = ruled
  const { name, uid } = subject
  const own = demand.rules
  const { nodeCount, poolCount, poolNode } = view.fleet
  const storageClass = classOf(view, demand)
  const classKey = storageClass
    ? `${storageClass.meta.uid}@${storageClass.meta.resourceVersion}`
    : ''

  const key = JSON.stringify([classKey, replicated, { ...demand, sizeBytes: 0 }])
  const mask = buildRuleMask(view.poolMasks, key, standing, moving, poolCount)
  const preferences = weighPreferences(
    [...taintPreferences(view, own.tolerations), ...neighbours.preferences],
    nodeCount,
  )

  const spread = [
    ...wanted.replicaRules.map((rule) => domainRule(view, rule, shared)),
    ...moduleRule(view, wanted.replicas),
  ]

  return {
    subject: `volume/${name}`,
    policy,
    rules: [...standing, ...moving],
    mask,
    contradictions: ruleContradictions(own, wanted.replicaRules),
    warnings: [
      ...(shared ? labelWarnings(view, wanted.replicaRules, mask.open, poolNode) : []),
      ...(wanted.replicas === 1 && !replicated && isEnforced(policy)
        ? [`volume/${name} has 1 replica: no guarantee covers it`]
        : []),
    ],
    guaranteed: guaranteeRules(policy, wanted.replicas),
    preferences,
    replicas: wanted.replicas,
    seed: seedFromUid(uid) % Math.max(1, nodeCount),
    request: {
      name,
      sizeBytes: demand.sizeBytes,
      replicas: wanted.replicas,
      pools: mask.open,
      spread,
      preference: preferences?.byNode,
    },
  }
}

/** The rules of a demand, which have not looked at any pool yet. Raises as `compileVolume` does. */
export function volumeRules(
  view: FleetView,
  { name, labels = {} }: PlacementSubject,
  asked: VolumeDemand,
  { copyBytes = 0, others, replicated = false }: CompileOptions = {},
) {
  const demand = restrictToTenantNodes(view.state, asked)
  const wanted = withClass(view, demand)
  const policy = view.policy(demand)
  const shared = policy.missingLabelAction === 'Warn'
  const { rules, tenant } = demand
  const newcomer = { kind: 'Volume', name, tenant, labels, rules } as const
  const neighbours = compileAffinityRules(view, newcomer, shared, others)
  const standing = standingRules(view, wanted, policy, replicated)
  const moving = [
    ...neighbours.rules.map((rule) => onPools(view, rule)),
    ...volumeIsolation(view, newcomer),
    ...(copyBytes > 0 ? [copySpaceRule(view, policy, copyBytes)] : []),
  ]

  return { demand, moving, neighbours, policy, shared, standing, wanted }
}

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

/** A demand with what its class says. Raises NOT_FOUND for a class that does not exist. */
export function withClass(view: FleetView, demand: VolumeDemand): ResolvedVolumeDemand {
  const { failureDomain, failureDomainMode, poolKinds, poolSelector, replication, ...rest } =
    classOf(view, demand)?.spec ?? NO_CLASS

  const ofClass = { failureDomain, mode: failureDomainMode, maximumPerDomain: 1 }
  const replicas = demand.replicas || rest.replicas
  const guaranteed = guaranteeRules(view.policy(demand), replicas)
  return {
    ...demand,
    replicas,
    pool: demand.pool || rest.pool,
    poolKinds: demand.poolKinds.length > 0 ? demand.poolKinds : poolKinds,
    poolSelector,
    encryptionRequiredBy: rest.encrypted ? 'class' : demand.encrypted ? 'volume' : undefined,
    replicaRules: [ofClass, ...demand.replicaRules, ...packedRules(demand), ...guaranteed],
    ...(replication && { replication }),
    ...(replication?.tieBreakerMode === 'Never' && { tieBreakerMode: 'Never' as const }),
  }
}

/** A group whose members are together is not torn apart by the replicas of one of them. */
function packedRules({ rules }: VolumeDemand): ReplicaRule[] {
  return rules.groups.flatMap(({ failureDomain, relation, strength }) =>
    relation === 'Together' && strength === 'Required' && failureDomain !== ''
      ? { failureDomain, mode: 'Same' as const, maximumPerDomain: 1 }
      : [],
  )
}

/** Converts a node rule to a rule on the nodes' pools. */
function onPools({ fleet }: FleetView, { check, name }: Rule): Rule {
  const { poolNode } = fleet
  return { name, check: (pool) => check(poolNode[pool]!) }
}

/** Every rule except capacity and affinity, in the order they are checked: simplest first. */
function standingRules(
  view: FleetView,
  wanted: ResolvedVolumeDemand,
  policy: EffectivePolicy,
  replicated: boolean,
): Rule[] {
  const { rules } = wanted
  const isReplicated = replicated || wanted.replicas > 1 || wanted.replication?.always === true
  const about = (nodeRule: Rule) => onPools(view, nodeRule)
  return [
    ...selectionRules(view, rules).map(about),
    ...poolSelectionRules(view, wanted),
    ...nodeRules(view, rules.tolerations).map(about),
    ...poolConditionRules(view, policy),
    ...(policy.maxWearPercent > 0 ? [wearRule(view, policy)] : []),
    ...(isReplicated ? [replicationRule(view, wanted)] : []).map(about),
    ...labelRules(view, wanted, policy).map(about),
  ]
}

function poolSelectionRules({ pools }: FleetView, wanted: ResolvedVolumeDemand): Rule[] {
  const { pool: name, poolKinds, poolSelector } = wanted
  const found: Rule[] = []
  if (name !== '') {
    found.push({
      name: 'pool-name',
      check(row) {
        const { pool } = pools[row]!
        return pool.meta.name === name ? null : `pool is "${pool.meta.name}", needs "${name}"`
      },
    })
  }

  if (poolKinds.length > 0) {
    found.push({
      name: 'pool-kind',
      check(row) {
        const { kind } = pools[row]!.pool.spec
        if (poolKinds.includes(kind)) return null
        return `pool kind is ${kind}, needs ${poolKinds.join(' or ')}`
      },
    })
  }

  if (wanted.encryptionRequiredBy) {
    found.push({
      name: 'pool-encrypted',
      check: (row) =>
        pools[row]!.pool.spec.encryption
          ? null
          : `pool is not encrypted, which the ${wanted.encryptionRequiredBy} requires`,
    })
  }

  if (poolSelector !== '') {
    const selects = parseSelector(poolSelector)
    found.push({
      name: 'pool-labels',
      check: (row) =>
        selects(pools[row]!.pool.meta.labels)
          ? null
          : `pool labels do not match "${poolSelector}" of the class`,
    })
  }

  return found
}

function copySpaceRule({ pools }: FleetView, policy: EffectivePolicy, copyBytes: number): Rule {
  return { name: 'copy-space', check: (row) => whyCopyDoesNotFit(pools[row]!, policy, copyBytes) }
}

/** A pool whose wear is unknown passes. */
function wearRule({ pools }: FleetView, { maxWearPercent }: EffectivePolicy): Rule {
  return {
    name: 'pool-wear',
    check(row) {
      const { wearPercent = 0 } = pools[row]!.pool.status
      if (wearPercent <= maxWearPercent) return null
      return `a disk has used ${wearPercent} % of its endurance, maxWearPercent is ${maxWearPercent}`
    },
  }
}

function poolConditionRules({ pools }: FleetView, policy: EffectivePolicy): Rule[] {
  const { minFreeDataPercent, minFreeMetadataPercent, minFreeThickPercent } = policy
  return [
    {
      name: 'pool-ready',
      check(row) {
        const { conditions, phase } = pools[row]!.pool.status
        if (phase === 'Ready') return null

        const why = conditions.find((condition) => condition.type === 'Ready')?.message
        return `pool is ${phase}${why ? `: ${why}` : ''}`
      },
    },
    {
      name: 'pool-sound',
      check(row) {
        const { conditions } = pools[row]!.pool.status
        const sound = conditions.find(({ type }) => type === SOUND_CONDITION)
        return sound?.status === 'False' ? sound.message : null
      },
    },
    {
      name: 'pool-open',
      check: (row) => whyPoolClosed(pools[row]!.pool) ?? null,
    },
    {
      name: 'data-floor',
      check(row) {
        const { freeBytes, thin, totalBytes } = pools[row]!
        const floor = thin ? minFreeDataPercent : minFreeThickPercent
        if (freeBytes * 100 >= totalBytes * floor) return null
        return `${formatSize(freeBytes)} of ${formatSize(totalBytes)} physically free, the minimum is ${floor} %`
      },
    },
    {
      name: 'metadata-floor',
      check(row) {
        const { metadataFreeBytes = 0, metadataTotalBytes = 0 } = pools[row]!.pool.status
        if (metadataFreeBytes * 100 >= metadataTotalBytes * minFreeMetadataPercent) return null

        const room = `${formatSize(metadataFreeBytes)} of ${formatSize(metadataTotalBytes)}`
        return `${room} of pool metadata space free, the minimum is ${minFreeMetadataPercent} %`
      },
    },
  ]
}

/** The node replicates, as replicas beside others have to, with as many as there are to be. */
export function replicationRule(
  { nodes }: FleetView,
  { replicas, replication = {} }: Pick<ResolvedVolumeDemand, 'replicas' | 'replication'>,
): Rule {
  const { always = false, quorum } = replication
  const alone = always ? 'its class always replicates' : 'its replica joins others'
  const majority = quorum === 'Majority'
  const why = majority ? 'its class requires quorum' : alone
  const reason = replicas > 1 && !majority ? `${replicas} replicas are requested` : why
  return {
    name: 'replication',
    check(node) {
      const problem = replicationProblem(nodes[node], { hosts: replicas, quorum: majority })
      return problem === undefined ? null : `${problem}, and ${reason}`
    },
  }
}

/**
 * DRBD 8.4 and 9 cannot share a volume: in a mixed cluster, all its nodes need the same version.
 */
function moduleRule(view: FleetView, replicas: number): DomainRule[] {
  const domains = replicas > 1 ? view.modules() : undefined
  return domains ? [{ domains, mode: 'Same', maximumPerDomain: 1 }] : []
}

/** Nodes must have the labels that required failure domain rules name. */
function labelRules(
  view: FleetView,
  wanted: ResolvedVolumeDemand,
  policy: EffectivePolicy,
): Rule[] {
  if (wanted.replicas <= 1 || policy.missingLabelAction === 'Warn') return []

  const labels = wanted.replicaRules
    .filter(({ mode }) => mode !== 'PreferDifferent')
    .map(({ failureDomain }) => failureDomain)
  if (labels.length === 0) return []

  const { nodes } = view.fleet
  const domain: Rule = {
    name: 'failure-domain',
    check(node) {
      const missing = labels.find((label) => label !== '' && !(label in nodes[node]!.labels))
      return missing === undefined ? null : `node has no label ${missing}`
    },
  }

  return [domain]
}

/** How replicas stand to failure domains, by node row. */
export function domainRule(view: FleetView, rule: ReplicaRule, shared: boolean): DomainRule {
  const { failureDomain, maximumPerDomain, mode } = rule
  return { domains: view.domains(failureDomain, shared), mode, maximumPerDomain }
}

/** Warnings for nodes that were accepted although their failure domain is unknown. */
function labelWarnings(
  { fleet }: FleetView,
  rules: readonly ReplicaRule[],
  open: Uint8Array,
  poolNode: Int32Array,
): string[] {
  return rules.flatMap(({ failureDomain: label, mode }) => {
    if (label === '' || mode === 'PreferDifferent') return []

    const domains = fleet.domainsOf(label)
    const without = new Set<number>()
    for (const [row, node] of poolNode.entries()) {
      if (open[row] === 1 && domains[node]! < 0) without.add(node)
    }

    if (without.size === 0) return []

    const count = `${without.size} node${without.size > 1 ? 's' : ''}`
    return [`${count} without label ${label} count as one ${shortLabel(label)}`]
  })
}
