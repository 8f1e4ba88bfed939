/** What can be asked aside: functions of a state and of plain data, with plain data as answers. */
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

/** The kinds of records that the questions look at, in the order they refer to each other. */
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

/** Name of a question. */
export type Question = keyof typeof QUESTIONS
/** What a question is about. */
export type Asked<Q extends Question> = Parameters<(typeof QUESTIONS)[Q]>[1]
/** Its answer. */
export type Answer<Q extends Question> = ReturnType<(typeof QUESTIONS)[Q]>

/** An answer, and the revision of the state that it is about. */
export interface Answered<Q extends Question> {
  readonly answer: Answer<Q>
  readonly revision: number
}

/**
 * Answers a question about a state as it is now, or raises what the question raises. One that
 * nobody waits for any more, as `signal` says, raises at once, and is left if its turn is to come.
 */
export type Ask = <Q extends Question>(
  state: StateView,
  question: Q,
  asked: Asked<Q>,
  signal?: AbortSignal,
) => Promise<Answered<Q>>

/** Answers on this thread: where nobody else has to wait, and for what compares. */
export const askHere: Ask = async (state, question, asked) => ({
  // The compiler does not see that both belong to the same question.
  answer: QUESTIONS[question](state, asked as never) as never,
  revision: state.revision,
})
