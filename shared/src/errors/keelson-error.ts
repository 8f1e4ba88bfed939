/**
 * The project's only error class. It uses gRPC's closed list of codes, so administrators, scripts
 * and other systems all see the same sixteen. A message never repeats its cause; log the whole
 * chain with `errorChain`.
 */

/** gRPC status codes by name. `OK` is absent: a success is not an error. */
export const CODES = {
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const

/** Name of a gRPC status code other than OK. */
export type Code = keyof typeof CODES

/**
 * A machine-readable cause for an error with a broad code: `FAILED_PRECONDITION` alone cannot
 * determine an exit code. `not-placeable` → exit 3, `breaks-redundancy` → exit 4.
 */
export type Reason =
  | 'not-placeable'
  | 'over-quota'
  | 'rate-limited'
  | 'provider-unavailable'
  | 'breaks-redundancy'
  | 'in-use'
  | 'ambiguous'
  | 'deleting'
  | 'protected'
  | 'suspended'
  | 'shut-down'
  | 'on-hold'
  | 'partly-restored'
  | 'compacted'
  | 'port-taken'
  | 'peer-not-ready'
  | 'locked'
  | 'node-disconnected'
  | 'newer-records'
  /** Refusals of a recovery from the nodes' archives; see `replayArchives`. */
  | 'no-archive'
  | 'archive-of-other-cluster'
  | 'wrong-archive-key'
  | 'damaged-archive'
  | 'diverged-archives'
  | 'missing-keeper'
  | 'outcome-unknown'
  | 'too-large'
  | 'uid-mismatch'
  | 'generation-mismatch'
  | 'already-applied'
  | 'name-in-use'

/** What an error may carry besides its message. */
export interface ErrorOptions {
  readonly cause?: unknown
  readonly reason?: Reason
  /** Lines for a person, printed indented under the message: numbers, the closest miss, a fix. */
  readonly details?: readonly string[]
  /** A structured report, such as a PlacementReport; the service edge encodes it. */
  readonly report?: unknown
}

/** Goes with each refusal of what a newer version has stored. */
export const NEWER_RECORDS: ErrorOptions = {
  reason: 'newer-records',
  details: ['a newer version has written it: install that one'],
}

/** An operating error: something outside the program's own logic was wrong. */
export class KeelsonError extends Error {
  override readonly name = 'KeelsonError'
  readonly code: Code
  readonly reason: Reason | undefined
  readonly details: readonly string[]
  readonly report: unknown

  constructor(code: Code, message: string, options: ErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause })
    this.code = code
    this.reason = options.reason
    this.details = options.details ?? []
    this.report = options.report
  }

  /** Any thrown value as a KeelsonError; what is not one becomes `code` with the value as cause. */
  static from(
    error: unknown,
    code: Code = 'INTERNAL',
    message = 'unexpected failure',
  ): KeelsonError {
    return error instanceof KeelsonError ? error : new KeelsonError(code, message, { cause: error })
  }
}

/** Whether a thrown value is a KeelsonError of that code. */
export function isCode(error: unknown, code: Code): error is KeelsonError {
  return error instanceof KeelsonError && error.code === code
}

/** The value of a call, or undefined when what it is about does not exist (NOT_FOUND). */
export async function ifFound<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (isCode(error, 'NOT_FOUND')) return undefined
    throw error
  }
}

/** The error's message followed by those of its causes, outermost first: "a: b: c". */
export function errorChain(error: unknown): string {
  const messages: string[] = []
  for (let at = error; at !== undefined && at !== null && messages.length < 16;) {
    messages.push(at instanceof Error ? at.message || at.name : String(at))
    at = at instanceof Error ? at.cause : undefined
  }

  return messages.join(': ')
}

/** Stops the process on a programmer error: a broken invariant is never handled, it is fixed. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionError(message)
}

/** A programmer error; never sent over the wire, never caught to go on. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError'
}

/** Marks a branch the compiler proves unreachable. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable value ${JSON.stringify(value)}`)
}

/** Raises INVALID_ARGUMENT. */
export function refuseInvalid(message: string): never {
  throw new KeelsonError('INVALID_ARGUMENT', message)
}

/** Raises FAILED_PRECONDITION, with remedies as details. */
export function refusePrecondition(message: string, ...details: string[]): never {
  throw new KeelsonError('FAILED_PRECONDITION', message, { details })
}
