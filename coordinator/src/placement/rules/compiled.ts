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

/** What a demand is compiled beside. */
export interface CompileOptions {
  /** Things that are not in the state yet. */
  readonly others?: readonly PlacedAffinitySubject[]
  /**
   * Its replicas join existing ones, so their nodes must support replication even if only one is
   * placed.
   */
  readonly replicated?: boolean | undefined
  /** Existing data that is copied to each new replica, and needs physical space. */
  readonly copyBytes?: number | undefined
}

/** What is common to compiled volumes and VMs. */
export interface CompiledDemand {
  /** Such as "volume/data". */
  readonly subject: string
  readonly policy: EffectivePolicy
  /** Rules in the order they are checked, by candidate row: pools or nodes. */
  readonly rules: readonly Rule[]
  readonly mask: Mask
  /** What makes it impossible whatever the cluster has, in sentences. */
  readonly contradictions: readonly string[]
  /** What was let pass, in sentences. */
  readonly warnings: readonly string[]
  /** How well each node satisfies the preferred rules; 1 means all. Undefined if there are none. */
  readonly preferences: Preferences | undefined
}

/** A volume against a view; rows are pools. */
export interface CompiledVolume extends CompiledDemand {
  readonly request: VolumeRequest
  readonly replicas: number
  /** What enforced guarantees ask of its replicas; among the spread of the request already. */
  readonly guaranteed: readonly ReplicaRule[]
  /** Breaks ties between equals. */
  readonly seed: number
}

/** A VM against a view; rows are nodes. */
export interface CompiledVm extends CompiledDemand {
  readonly request: VmRequest
  readonly volumes: readonly CompiledVolume[]
  /** Existing volumes it uses, in the order of `request.attached`. */
  readonly attached: readonly string[]
}

/** Preferred rules as numbers. */
export interface Preferences {
  /** Sum of the rule weights, scaled by how well each node satisfies them. */
  readonly byNode: Float64Array
  /** Sum of all weights. */
  readonly total: number
}

/** Adds up preferred rules. */
export function weighPreferences(
  preferences: readonly Preference[],
  nodeCount: number,
): Preferences | undefined {
  if (preferences.length === 0) return undefined

  const byNode = new Float64Array(nodeCount)
  let total = 0
  for (const { keeps, weight } of preferences) {
    total += weight
    for (let node = 0; node < nodeCount; node++) byNode[node]! += weight * keeps(node)
  }

  return { byNode, total }
}

/** Score part of preferred rules for a node. */
export function preferencePart(
  preferences: Preferences | undefined,
  weight: number,
  node: number,
): ScorePart[] {
  if (!preferences || preferences.total === 0) return []

  const { byNode, total } = preferences
  return [{ name: 'preference', value: byNode[node]! / total, weight: weight * total }]
}

/** The mask of standing rules from the cache, with the rules that depend on neighbours on top. */
export function buildRuleMask(
  cache: MaskCache,
  key: string,
  standing: readonly Rule[],
  moving: readonly Rule[],
  rowCount: number,
): Mask {
  const base = cache.get(key, standing)
  if (moving.length === 0) return base

  const own = computeMask(moving, rowCount)
  for (let row = 0; row < rowCount; row++) {
    if (base.open[row] === 0) own.failed[row] = base.failed[row]!
    else if (own.open[row] === 0) own.failed[row]! += standing.length

    own.open[row] = own.failed[row] === 0 ? 1 : 0
  }

  return own
}

/** 32 bits of a UUID, or of any other text that differs from subject to subject. */
export function seedFromUid(uid: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < uid.length; i++) hash = Math.imul(hash ^ uid.charCodeAt(i), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b)
  return (hash ^ (hash >>> 13)) >>> 0
}
