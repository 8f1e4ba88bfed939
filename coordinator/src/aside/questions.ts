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
  type CapacityQuestion,
  createFlavorCounter,
  fleetView,
  type PlanRequest,
  planMoves,
  planStandbys,
  playSteps,
  worldOfView,
} from '../placement/index.ts'
import type { RecordKind, StateView } from '../state/index.ts'
import { brokenUnder, checkGuarantees } from './guarantees.ts'

/** Each raises what the function behind it raises. */
export const QUESTIONS = {
  /** How many more of each flavor fit. */
  capacity(state: StateView, asked: CapacityQuestion & { readonly flavors: readonly Flavor[] }) {
    const count = createFlavorCounter(fleetView(state), asked)
    return asked.flavors.map((flavor): FlavorCapacity => count(flavor))
  },
  /** What each step of a play does. */
  whatIf: (state: StateView, steps: readonly WhatIfStep[]): readonly WhatIfResult[] =>
    playSteps(worldOfView(fleetView(state)), steps),
  /** Whether losses are survived. */
  guarantees: checkGuarantees,
  /** What would not be survived under a policy. */
  broken: brokenUnder,
  /** Moves that make the cluster better. */
  rebalance: (state: StateView, request: PlanRequest): Omit<RebalancePlan, 'id'> =>
    planMoves(state, request),
  /** What brings the standbys in order. */
  standbys: (state: StateView, _: null) => planStandbys(state),
}

/** The record kinds that queries read, in dependency order. */
export const KINDS = [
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

/** The name of a query. */
export type Question = keyof typeof QUESTIONS
/** The input of a query. */
export type Asked<Q extends Question> = Parameters<(typeof QUESTIONS)[Q]>[1]
/** The result of a query. */
export type Answer<Q extends Question> = ReturnType<(typeof QUESTIONS)[Q]>

/** A result, with the revision of the state that it was computed on. */
export interface Answered<Q extends Question> {
  readonly answer: Answer<Q>
  readonly revision: number
}

/**
 * Runs a query on the current state, and raises what it raises. If `signal` aborts, it raises at
 * once, and a queued query is dropped.
 */
export type Ask = <Q extends Question>(
  state: StateView,
  question: Q,
  asked: Asked<Q>,
  signal?: AbortSignal,
) => Promise<Answered<Q>>

/** Runs a query on this thread: where that blocks no other work, and for comparisons. */
export const askHere: Ask = async (state, question, asked) => ({
  // The compiler does not see that both belong to the same question.
  answer: QUESTIONS[question](state, asked as never) as never,
  revision: state.revision,
})
