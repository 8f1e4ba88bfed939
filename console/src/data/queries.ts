/**
 * Live API queries. A query is refetched when the coordinator reports a change that it depends on,
 * so views stay correct after a disconnect or sleep. Only the data in view is kept.
 */
import { ApiCallError, CODE, callApiTimed, type Method } from '@keelson/shared/web'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { useRedraw } from '../redraw.ts'
import { abandonSession } from './session.ts'

/** The current state of a query. */
export interface QueryResult<Value> {
  /** The last answer; stays while it is asked again. */
  readonly value?: Value
  /** Why the last attempt failed. */
  readonly error?: ApiCallError
  /** There was a value, and its resource is no longer found. */
  readonly isDeleted?: true
  /** When the value came. */
  readonly at: number
  /** Asks again now. */
  readonly again: () => void
}

/** The same result with a derived value. */
export function mapQueryResult<Value, Other>(
  answer: QueryResult<Value>,
  make: (value: Value) => Other,
): QueryResult<Other> {
  const { value, ...rest } = answer
  return value === undefined ? rest : { ...rest, value: make(value) }
}

/** When to refetch: the resource kinds, and an interval for data that is not a record. */
export interface QueryDependencies {
  readonly on?: readonly string[]
  readonly everyMs?: number
  /** While a changed question is open, the answer to the one before is shown. */
  readonly keepsShown?: true
  /** What the first picture of a page can do without waits until that is drawn. */
  readonly isLater?: true
}

interface Entry {
  readonly method: Method<object, unknown>
  readonly question: object
  readonly dependence: QueryDependencies
  readonly listeners: Set<() => void>
  answer: QueryResult<unknown>
  isAsking: boolean
  isStale: boolean
  /** Not asked before. */
  nextAt: number
  timer: ReturnType<typeof setTimeout> | undefined
}

/** Between two looks whether what comes first is there, and until that is drawn. */
const LATER_MS = 50
const DRAWING_MS = 100
/** Faster updates would be unreadable. */
const SOONEST_MS = 250
/** A question may keep the coordinator busy for a hundredth of the time, its helpers for more. */
const REST = 100
const REST_OF_HELPERS = 5
const LONGEST_REST_MS = 60_000
/** How long an unused response stays cached, in case the user returns. */
const KEPT_MS = 60_000

const entries = new Map<string, Entry>()
/** Open questions that a first picture needs, and when the last of them was answered. */
let firstCount = 0
let firstAt = 0

function entryOf(
  method: Method<object, unknown>,
  question: object,
  dependence: QueryDependencies,
): Entry {
  const key = `${method.path} ${JSON.stringify(question)}`
  const known = entries.get(key)
  if (known) return known

  const entry: Entry = {
    method,
    question,
    dependence,
    listeners: new Set(),
    isStale: true,
    nextAt: 0,
    answer: { at: 0, again: () => refresh(entry, true) },
    isAsking: false,
    timer: undefined,
  }

  entries.set(key, entry)
  return entry
}

function tell(entry: Entry, answer: Partial<QueryResult<unknown>>): void {
  entry.answer = { ...entry.answer, ...answer }
  for (const listener of entry.listeners) listener()
}

/** Refetches an entry if it is due and being displayed. */
function refresh(entry: Entry, isNow = false): void {
  if (entry.isAsking || document.hidden || entry.listeners.size === 0) return

  clearTimeout(entry.timer)
  const waitMs = isNow ? 0 : entry.nextAt - Date.now()
  if (waitMs > 0) entry.timer = setTimeout(() => refresh(entry), waitMs)
  else if (entry.dependence.isLater && !isNow) waitForOthers(entry)
  else void fetchAnswer(entry)
}

function waitForOthers(entry: Entry): void {
  entry.timer = setTimeout(() => {
    const isDrawn = firstCount === 0 && Date.now() - firstAt >= DRAWING_MS
    if (isDrawn) refresh(entry, true)
    else waitForOthers(entry)
  }, LATER_MS)
}

async function fetchAnswer(entry: Entry): Promise<void> {
  const { dependence, method, question } = entry
  const began = Date.now()
  entry.isStale = false
  entry.isAsking = true

  const first = dependence.isLater ? 0 : 1
  firstCount += first

  let costMs = 0
  try {
    const asked = await callApiTimed(method, question).finally(() => {
      firstCount -= first
      if (first > 0) firstAt = Date.now()

      entry.isAsking = false
    })

    costMs = asked.costMs
    const { error: _, isDeleted: __, ...answer } = entry.answer
    entry.answer = answer
    tell(entry, { value: asked.answer, at: Date.now() })
  } catch (error) {
    const refusal =
      error instanceof ApiCallError ? error : new ApiCallError(CODE.invalid, String(error))

    // The last answer would show a deleted resource, with live buttons.
    const { value, ...withoutValue } = entry.answer
    if (refusal.code === CODE.notFound && value) entry.answer = { ...withoutValue, isDeleted: true }

    tell(entry, { error: refusal })
    if (refusal.code === CODE.signedOut) abandonSession()
    if (refusal.code === CODE.unavailable) entry.isStale = true
  }

  const tookMs = Date.now() - began
  const uncappedRestMs = Math.max(SOONEST_MS, costMs * REST, tookMs * REST_OF_HELPERS)
  const restMs = Math.min(LONGEST_REST_MS, uncappedRestMs)
  entry.nextAt = Date.now() + restMs

  // Who may not know something may not know it later either.
  if (entry.answer.error?.code === CODE.denied) return

  if (dependence.everyMs !== undefined) {
    clearTimeout(entry.timer)
    entry.timer = setTimeout(() => refresh(entry), Math.max(restMs, dependence.everyMs))
  } else if (entry.isStale) {
    refresh(entry)
  }
}

const UNASKED: QueryResult<never> = { at: 0, again: () => undefined }

/**
 * Keeps a query's result current while the component is mounted. An undefined request is not sent.
 */
export function useQuery<Question extends object, Value>(
  method: Method<Question, Value>,
  question: Question | undefined,
  dependence: QueryDependencies = {},
): QueryResult<Value> {
  const redraw = useRedraw()
  const shown = useRef<unknown>(undefined)
  const entry = question && entryOf(method as Method<object, unknown>, question, dependence)

  // Asked before anything is painted, which takes as long as an answer.
  useLayoutEffect(() => {
    if (!entry) return undefined

    entry.listeners.add(redraw)
    if (entry.isStale) refresh(entry)

    return () => {
      entry.listeners.delete(redraw)
      setTimeout(() => forget(entry), KEPT_MS)
    }
  }, [entry, redraw])

  const { answer } = entry ?? { answer: UNASKED }
  if (answer.value !== undefined) shown.current = answer.value

  const isBridged = dependence.keepsShown && answer.value === undefined && !answer.error
  return (isBridged ? { ...answer, value: shown.current } : answer) as QueryResult<Value>
}

function forget(entry: Entry): void {
  if (entry.listeners.size > 0) return

  clearTimeout(entry.timer)

  for (const [key, one] of entries) {
    if (one === entry) entries.delete(key)
  }
}

/** Invalidates the queries that depend on these kinds; undefined means all. */
export function invalidateQueries(kinds?: readonly string[]): void {
  for (const entry of entries.values()) {
    if (kinds && !entry.dependence.on?.some((kind) => kinds.includes(kind))) continue

    entry.isStale = true
    refresh(entry)
  }
}

/** Refetches at once after an action, regardless of throttling. */
export function refetchQueries(): void {
  for (const entry of entries.values()) entry.nextAt = 0
  invalidateQueries()
}

addEventListener('visibilitychange', () => {
  for (const entry of entries.values()) {
    if (entry.isStale) refresh(entry)
  }
})
