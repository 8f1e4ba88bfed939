/**
 * Defines the compiled form of a VM's or volume's placement requirements: its rules, the nodes or
 * pools that pass them, and preference scores.
 */
import type { ReplicaRule, ScorePart } from '@keelson/shared/model'
import type { VmRequest, VolumeRequest } from '../fleet/index.ts'
import type { EffectivePolicy } from '../policy/index.ts'
import { computeMask, type Mask, type MaskCache, type Rule } from '../view/index.ts'
import type { PlacedAffinitySubject } from './affinity.ts'
import type { Preference } from './node-rules.ts'

/** Additional context for compiling a demand. */
export interface CompileOptions {
  /** Planned VMs and volumes that are not in the state yet. */
  readonly others?: readonly PlacedAffinitySubject[]
  /**
   * The new replicas join existing replicas, so their nodes must support replication even if only
   * one is placed.
   */
  readonly replicated?: boolean | undefined
  /** Existing data that is copied to each new replica, and needs physical space. */
  readonly copyBytes?: number | undefined
  /** The sector size of the existing data and replicas. */
  readonly sectorBytes?: number | undefined
}

/** The fields common to compiled volumes and VMs. */
export interface CompiledDemand {
  /** Such as "volume/data". */
  readonly subject: string
  readonly policy: EffectivePolicy
  /** Rules in the order they are checked, by candidate row: pools or nodes. */
  readonly rules: readonly Rule[]
  readonly mask: Mask
  /** Messages about conflicting rules, which no cluster could satisfy. */
  readonly contradictions: readonly string[]
  /** Messages about problems that do not prevent placement. */
  readonly warnings: readonly string[]
  /** How well each node satisfies the preferred rules; undefined if there are none. */
  readonly preferences: Preferences | undefined
}

/** A volume's demand, compiled for a fleet view. Rows are pools. */
export interface CompiledVolume extends CompiledDemand {
  readonly request: VolumeRequest
  readonly replicas: number
  /** The replica rules of enforced guarantees. `request.spread` already includes them. */
  readonly guaranteed: readonly ReplicaRule[]
  /** Breaks ties between candidates with equal scores. */
  readonly seed: number
}

/** A VM's demand, compiled for a fleet view. Rows are nodes. */
export interface CompiledVm extends CompiledDemand {
  readonly request: VmRequest
  readonly volumes: readonly CompiledVolume[]
  /** Existing volumes it uses, in the order of `request.attached`. */
  readonly attached: readonly string[]
}

/** The combined scores of preferred rules. */
export interface Preferences {
  /** Sum of the rule weights, scaled by how well each node satisfies them. */
  readonly byNode: Float64Array
  /** Sum of all weights. */
  readonly total: number
}

/** Sums the weighted scores of preferred rules for each node; undefined if there are no rules. */
export function weighPreferences(
  preferences: readonly Preference[],
  nodeCount: number,
): Preferences | undefined {
  if (preferences.length === 0) return undefined

  const byNode = new Float64Array(nodeCount)
  let total = 0
  for (const { satisfaction, weight } of preferences) {
    total += weight
    for (let node = 0; node < nodeCount; node++) byNode[node]! += weight * satisfaction(node)
  }

  return { byNode, total }
}

/** The contribution of preferred rules to a node's score, for the placement report. */
export function preferencePart(
  preferences: Preferences | undefined,
  weight: number,
  node: number,
): ScorePart[] {
  if (!preferences || preferences.total === 0) return []

  const { byNode: satisfiedWeights, total: totalWeight } = preferences
  const satisfiedFraction = satisfiedWeights[node]! / totalWeight
  return [{ name: 'preference', value: satisfiedFraction, weight: weight * totalWeight }]
}

/**
 * Evaluates rules on every row (node or pool). In the result, `open` is 1 for rows that pass, and
 * `failed` is the 1-based number of the first failed rule, or 0. Results of static rules are cached
 * under `key`; dynamic rules depend on other workloads, so they are evaluated on every call.
 */
export function buildRuleMask(
  cache: MaskCache,
  key: string,
  staticRules: readonly Rule[],
  dynamicRules: readonly Rule[],
  rowCount: number,
): Mask {
  const staticMask = cache.get(key, staticRules)
  if (dynamicRules.length === 0) return staticMask

  // Merge into the new dynamic mask, because the cached static mask must not change.
  const mask = computeMask(dynamicRules, rowCount)
  for (let row = 0; row < rowCount; row++) {
    // A static failure takes precedence. Dynamic rules are numbered after the static rules.
    if (staticMask.open[row] === 0) mask.failed[row] = staticMask.failed[row]!
    else if (mask.open[row] === 0) mask.failed[row]! += staticRules.length

    mask.open[row] = mask.failed[row] === 0 ? 1 : 0
  }

  return mask
}

/** Hashes a unique text to a 32-bit seed for breaking ties. */
export function seedFrom(text: string): number {
  // FNV-1a, followed by a mixing step that spreads similar inputs over all bits.
  let hash = 0x811c9dc5
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b)
  return (hash ^ (hash >>> 13)) >>> 0
}
