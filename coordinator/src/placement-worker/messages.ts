/** Messages between the main thread and the placement worker. */
import type { Code, ErrorOptions } from '@keelson/shared/errors'
import type { Write } from '../state/index.ts'
import type { PlacementQueryName, QueryInput, RevisionedResult } from './queries.ts'

/** Records to apply; the state has that revision after the last one. */
export interface WorkerUpdate {
  readonly writes: readonly Write[]
  readonly revision: number
}

/** A query on the worker's current state. */
export type WorkerRequest = {
  readonly [Q in PlacementQueryName]: { readonly question: Q; readonly asked: QueryInput<Q> }
}[PlacementQueryName]

/** The result of a query, or its error as plain data. */
export interface WorkerReply {
  readonly answered?: RevisionedResult<PlacementQueryName>
  readonly error?: ErrorOptions & { readonly code: Code; readonly message: string }
}
