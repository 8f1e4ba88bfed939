/**
 * Wraps API handlers to restrict a tenant's token to its own resources. Tokens without a tenant
 * pass after one check.
 */

import { CODES, KeelsonError } from '@keelson/shared/errors'
import type { CallContext, ServiceHandlers, ServiceMethods } from '@keelson/shared/grpc'
import { requireWriteAccess, rpcMethodName } from '../authorization.ts'
import type { CurrentTerm, Term } from '../term.ts'
import { checkRequest } from './check-request.ts'
import {
  redactRefusal,
  redactResponse,
  redactTenantError,
  refuseHiddenFieldQuery,
} from './redaction.ts'
import type { Message } from './references.ts'
import { RULES, type TenantMethodRule } from './rules.ts'
import type { TenantScope } from './scope.ts'
import { suspensionError, untilSuspended } from './suspension.ts'
import { createTenantView, tenantOf } from './view.ts'

type Handler = (request: unknown, context: CallContext) => unknown
type Answers = Promise<unknown> & AsyncIterable<unknown>

/** Wraps handlers, to rewrite or retry their requests. */
type Wrapper = <H extends object>(handlers: H) => H

/**
 * Restricts a tenant's token to its own resources. The field rules apply to each request that
 * `wrap` passes on, because it may have new fields, or a name may have changed owner.
 */
export function withTenantGuards<S extends ServiceMethods>(
  service: S,
  handlers: ServiceHandlers<S>,
  current: CurrentTerm,
  wrap: Wrapper = (same) => same,
): ServiceHandlers<S> {
  const plain = handlers as Readonly<Record<string, Handler>>
  const rules = new Map(
    Object.keys(plain).map((key) => [key, RULES[rpcMethodName(service[key]!.path)] ?? 'closed']),
  )

  const holding = Object.entries(plain).map(([key, handle]) => [
    key,
    heldHandler(handle, rules.get(key)!, current),
  ])

  const held: Readonly<Record<string, Handler>> = wrap(Object.fromEntries(holding))
  const guarded = Object.entries(wrap(plain)).map(([key, handle]) => {
    const rule = rules.get(key)!
    if (rule === 'open') return [key, handle]

    const tell = service[key]!.responseStream ? streamTold : callTold

    const guard: Handler = (request, context) => {
      const tenant = tenantOf(context)
      if (tenant === undefined) return handle(request, context)
      if (rule === 'closed') throw beyond(context, tenant)
      if (rule.reach !== 'seen') requireWriteAccess(context)
      return tell(held[key]!, rule, { request, context, term: termOf(rule, context, current) })
    }

    return [key, guard]
  })

  return Object.fromEntries(guarded)
}

function beyond({ identity, method }: CallContext, tenant: string): KeelsonError {
  const who = identity.kind === 'user' ? `${identity.role} "${identity.name}"` : identity.kind
  return new KeelsonError(
    'PERMISSION_DENIED',
    `${who} of tenant "${tenant}" may not call ${rpcMethodName(method)}: it needs a cluster-wide token`,
  )
}

/** What a rule says of methods that are neither open nor closed. */
type Passing = Exclude<TenantMethodRule, string>

/** The last known state is never used for writes. */
function termOf({ reach }: Passing, context: CallContext, current: CurrentTerm): Term {
  return reach === 'seen' ? current(context) : current()
}

function reachOf({ pipeline }: Term, context: CallContext): TenantScope {
  const [tenant, whole] = [tenantOf(context)!, pipeline.state]
  return { tenant, whole, part: createTenantView(whole, tenant) }
}

/** Carries out what is left of a request; nothing comes between the look and the decision. */
function heldHandler(handle: Handler, rule: TenantMethodRule, current: CurrentTerm): Handler {
  if (typeof rule === 'string') return handle

  return (request, context) => {
    const reach = reachOf(termOf(rule, context, current), context)
    const refusal = suspensionError(reach.whole, context)
    if (refusal) throw refusal

    const method = (rule.reach === 'each' && rule.itemMethod) || rpcMethodName(context.method)

    const hold = (one: unknown): unknown => {
      checkRequest(method, one as Message, reach)
      return rule.hold ? rule.hold(one as never, reach) : one
    }

    if (rule.reach !== 'each') return handle(hold(request), context)
    return guardBatchItems(handle, hold, request as Batch, context)
  }
}

/** One call with the token of a tenant. */
interface Call {
  readonly request: unknown
  readonly context: CallContext
  readonly term: Term
}

async function callTold(handle: Handler, rule: Passing, { context, request, term }: Call) {
  const reach = reachOf(term, context)
  if (rule.reach === 'seen') refuseHiddenFieldQuery(request as object)

  try {
    const whole = await handle(request, context)
    if (rule.reach === 'each') return resultsTold(whole as Results, reach, request as Batch)

    const answer = redactResponse(whole, reach)
    return rule.reach === 'seen' && rule.tell ? rule.tell(answer as never) : answer
  } catch (error) {
    // What it was refused for may not be durable yet, or never be.
    const latest = await term.pipeline.settled().then(
      () => error,
      (failure: unknown) => failure,
    )

    throw redactTenantError(latest, reach, request)
  }
}

async function* streamTold(handle: Handler, _: Passing, { context, request, term }: Call) {
  const reach = reachOf(term, context)
  const open = (inner: CallContext): Answers => handle(request, inner) as Answers
  try {
    for await (const answer of untilSuspended(term.pipeline, context, open)) {
      yield redactResponse(answer, reach)
    }
  } catch (error) {
    throw redactTenantError(error, reach, request)
  }
}

/** The request of a batch method. */
export interface Batch {
  readonly requests: readonly unknown[]
}
interface Results {
  readonly results: readonly { readonly code: number; readonly message: string }[]
}

/** Checks each item of a batch, so that a denied item fails alone. */
export async function guardBatchItems(
  handle: Handler,
  hold: (request: unknown) => unknown,
  batch: Batch,
  context: CallContext,
): Promise<Results> {
  const asked = batch.requests.map((request) => {
    try {
      return { request: hold(request) }
    } catch (error) {
      return { refused: KeelsonError.from(error) }
    }
  })

  const requests = asked.flatMap((one) => ('request' in one ? [one.request] : []))
  const { results } = (await handle({ ...batch, requests }, context)) as Results
  const left = results.values()
  return {
    results: asked.map(({ refused }) =>
      refused ? { code: CODES[refused.code], message: refused.message } : left.next().value!,
    ),
  }
}

function resultsTold({ results }: Results, reach: TenantScope, { requests }: Batch): Results {
  return {
    results: results.map((result, index) => ({
      ...redactResponse(result, reach),
      message: redactRefusal(result, reach, requests[index]).message,
    })),
  }
}
