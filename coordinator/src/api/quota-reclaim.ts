/**
 * When a call exceeds a quota, reclaims unused quota from Kubernetes namespaces and retries, so
 * that the caller waits briefly instead of failing.
 */
import type { CallContext } from '@keelson/shared/grpc'
import type { Clock } from '@keelson/shared/runtime'
import { reclaimableShortage } from '../kinds/index.ts'
import type { CurrentTerm, Term } from './term.ts'

type Handler = (request: unknown, context: CallContext) => unknown

/** The wait for each resource. Two changes of a ResourceQuota take a second or less. */
const PATIENCE_MS = 5_000
/** Grants leave out what is waited for a little longer, so that it is not granted again at once. */
const HELD_MS = 2 * PATIENCE_MS

/** The same handlers, which try again when Kubernetes has given something back. */
export function withQuotaReclaim<H extends object>(
  handlers: H,
  current: CurrentTerm,
  clock: Clock,
): H {
  const entries = Object.entries(handlers as Record<string, Handler>)
  return Object.fromEntries(
    entries.map(([name, handle]) => [
      name,
      (request: unknown, context: CallContext) => {
        const call = () => handle.call(handlers, request, context)
        const answer = call()
        if (!(answer instanceof Promise)) return answer
        return answer.catch((error) => {
          if (!reclaimableShortage(error)) throw error
          return callAgain(call, error, { clock, signal: context.signal, term: current() })
        })
      },
    ]),
  ) as H
}

interface Waiting {
  readonly clock: Clock
  readonly signal: AbortSignal
  readonly term: Term
}

async function callAgain(
  call: () => unknown,
  refusal: unknown,
  { clock, signal, term }: Waiting,
): Promise<unknown> {
  const { admission, pipeline } = term
  const heldKeys = new Set<string>()
  let until = 0
  let latest = refusal

  while (!signal.aborted) {
    const shortage = reclaimableShortage(latest)
    if (!shortage) break

    // A VM needs CPUs and memory, and each refusal names only one of them.
    const { amount, key, tenant } = shortage
    if (!heldKeys.has(key)) {
      heldKeys.add(key)
      until = clock.now() + PATIENCE_MS

      const held = { tenant, key, amount, forMs: HELD_MS }
      await pipeline.submit(admission.plain('HoldBackQuota', 'controller/quota', held))
    }

    if (clock.now() >= until) break

    await tenantChange(term, clock, until)

    try {
      return await call()
    } catch (error) {
      latest = error
    }
  }

  throw latest
}

/** Ends when some tenant has changed, or the time is over. */
function tenantChange({ pipeline }: Term, clock: Clock, until: number): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      timer.cancel()
      unsubscribe()
      resolve()
    }

    const timer = clock.after(until - clock.now(), end)
    const unsubscribe = pipeline.feed.subscribe(({ changes }) => {
      if (changes.some(({ kind }) => kind === 'tenant')) end()
    })
  })
}
