/** Messages between the main thread and the placement worker. */
import type { Code, ErrorOptions } from '@keelson/shared/errors'
import type { Write } from '../state/index.ts'
import type { Answered, Asked, Question } from './questions.ts'

/** Records to apply; the state has that revision after the last one. */
export interface Update {
  readonly writes: readonly Write[]
  readonly revision: number
}

/** A query on the worker's current state. */
export type Request = {
  readonly [Q in Question]: { readonly question: Q; readonly asked: Asked<Q> }
}[Question]

/** The result of a query, or its error as plain data. */
export interface Reply {
  readonly answered?: Answered<Question>
  readonly error?: ErrorOptions & { readonly code: Code; readonly message: string }
}
