/** Converts between KubeVirt run strategies and Keelson run policies. */
import { RunPolicy } from '@keelson/shared/api'
import type { KubeVirtVm } from './objects.ts'

/** Annotation with the run strategy that Keelson applied last. */
export const APPLIED_STRATEGY = 'keelson.io/run-strategy'

/** Annotation with the run strategy that a VM gets back when its tenant is resumed. */
export const SUSPENDED_STRATEGY = 'keelson.io/suspended-run-strategy'

/** The run strategy that `virtctl start` or `virtctl stop` sets. */
export type PowerRequest = 'Always' | 'Halted'

/** The start or stop that a user has asked of KubeVirt directly, if any. */
export function powerRequestOf({ metadata, spec }: KubeVirtVm): PowerRequest | undefined {
  const applied = metadata.annotations?.[APPLIED_STRATEGY]
  if (applied === undefined || applied === spec.runStrategy) return undefined
  if (spec.runStrategy === 'Halted') return 'Halted'
  return applied === 'Halted' && spec.runStrategy === 'Always' ? 'Always' : undefined
}

const POLICIES: Readonly<Record<string, RunPolicy>> = {
  Always: RunPolicy.RUN_POLICY_ALWAYS,
  Halted: RunPolicy.RUN_POLICY_HALTED,
  Manual: RunPolicy.RUN_POLICY_MANUAL,
  RerunOnFailure: RunPolicy.RUN_POLICY_RERUN_ON_FAILURE,
  Once: RunPolicy.RUN_POLICY_ONCE,
}

interface PowerFields {
  readonly runStrategy?: string
  readonly running?: boolean
}

/** The run strategy of an object. Older objects only have a boolean. */
export function runStrategyOf({ running, runStrategy }: PowerFields): string {
  return runStrategy ?? (running === false ? 'Halted' : 'Always')
}

/** The run policy of an object. */
export function toRunPolicy(spec: PowerFields): RunPolicy {
  return POLICIES[runStrategyOf(spec)] ?? RunPolicy.RUN_POLICY_ALWAYS
}

/** The same in the words of KubeVirt. */
export function toRunStrategy(policy: RunPolicy): string {
  return Object.keys(POLICIES).find((name) => POLICIES[name] === policy) ?? 'Always'
}
