/**
 * The queries that the placement worker can run. Each is a function of the state, with plain data
 * as input and result.
 */
import type {
  Flavor,
  FlavorCapacity,
  RebalancePlan,
  WhatIfResult,
  WhatIfStep,
} from '@keelson/shared/model'
import {
  buildClusterModel,
  type CapacityQuery,
  createFlavorCounter,
  fleetView,
  type PlanRequest,
  planFailoverNodes,
  planMoves,
  simulateSteps,
} from '../placement/index.ts'
import type { RecordKind, StateView } from '../state/index.ts'
import { checkGuarantees, guaranteesBrokenBy } from './guarantees.ts'

/** Each raises what the function behind it raises. */
export const PLACEMENT_QUERIES = {
  /** How many more of each flavor fit. */
  capacity(state: StateView, asked: CapacityQuery & { readonly flavors: readonly Flavor[] }) {
    const count = createFlavorCounter(fleetView(state), asked)
    return asked.flavors.map((flavor): FlavorCapacity => count(flavor))
  },
  /** What each step of a play does. */
  whatIf: (state: StateView, steps: readonly WhatIfStep[]): readonly WhatIfResult[] =>
    simulateSteps(buildClusterModel(fleetView(state)), steps),
  /** Whether losses are survived. */
  guarantees: checkGuarantees,
  /** What would not be survived under a policy. */
  broken: guaranteesBrokenBy,
  /** Moves that make the cluster better. */
  rebalance: (state: StateView, request: PlanRequest): Omit<RebalancePlan, 'id'> =>
    planMoves(state, request),
  /** What brings the standbys in order. */
  failoverNodes: (state: StateView, _: null) => planFailoverNodes(state),
}

/** The record kinds that queries read, in dependency order. */
export const QUERIED_KINDS = [
  'node',
  'inventory',
  'class',
  'pool',
  'volume',
  'snapshot',
  'virtualMachine',
  'policy',
  'rebalance',
  'tenant',
  'network',
  'ovsBridge',
] satisfies readonly RecordKind[]

export type PlacementQueryName = keyof typeof PLACEMENT_QUERIES
export type QueryInput<Q extends PlacementQueryName> = Parameters<(typeof PLACEMENT_QUERIES)[Q]>[1]
export type QueryResult<Q extends PlacementQueryName> = ReturnType<(typeof PLACEMENT_QUERIES)[Q]>

/** A result, with the revision of the state that it was computed on. */
export interface RevisionedResult<Q extends PlacementQueryName> {
  readonly answer: QueryResult<Q>
  readonly revision: number
}

/**
 * Runs a query on the current state, and raises what it raises. If `signal` aborts, it raises at
 * once, and a queued query is dropped.
 */
export type RunPlacementQuery = <Q extends PlacementQueryName>(
  state: StateView,
  question: Q,
  asked: QueryInput<Q>,
  signal?: AbortSignal,
) => Promise<RevisionedResult<Q>>

/** Runs a query on this thread: where that blocks no other work, and for comparisons. */
export const runQueryInline: RunPlacementQuery = async (state, question, asked) => ({
  // The compiler does not see that both belong to the same question.
  answer: PLACEMENT_QUERIES[question](state, asked as never) as never,
  revision: state.revision,
})
