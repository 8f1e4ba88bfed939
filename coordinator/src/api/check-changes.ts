/**
 * The CheckChanges handler, a dry run of a sequence of API calls. They run through the ordinary
 * handlers as the caller, against a private copy of the state, so each sees the effects of the
 * earlier ones.
 */
import { setImmediate } from 'node:timers/promises'
import {
  type CheckChangesRequest,
  type CheckChangesResponse,
  type ProposedCall,
  RefusedCall,
} from '@keelson/shared/api'
import { placementReportCodec } from '@keelson/shared/codec'
import { messagesOf } from '@keelson/shared/contract'
import { CODES, KeelsonError } from '@keelson/shared/errors'
import type { ServiceMethods, UnaryHandler } from '@keelson/shared/grpc'
import { type PlacementReport, topLevelTenant } from '@keelson/shared/model'
import { createKeyedQueue } from '@keelson/shared/runtime'
import { refuseField } from '../kinds/index.ts'
import { createScratchPipeline } from '../store/commit/index.ts'
import { requireReadAccess, rpcMethodName } from './authorization.ts'
import { checkNestedRequest } from './request-limits.ts'
import type { CurrentTerm, ScheduledContext } from './term.ts'

/** Services with their handlers, behind the rules for tenants. */
export type Services = readonly (readonly [ServiceMethods, object])[]

interface Route {
  readonly method: ServiceMethods[string]
  readonly handle: UnaryHandler<unknown, unknown>
}

/** Methods whose only effect is on the state. DeleteImage, for one, also removes a file. */
const CHECKABLE = /^(Create|Update)|^(ProtectVolume|ResizeVolume|RestoreSnapshot)$/

/** The handler of CheckChanges; `servicesOn` builds the resource services over another term. */
export function checkChangesHandler(
  current: CurrentTerm,
  servicesOn: (current: CurrentTerm) => Services,
): UnaryHandler<CheckChangesRequest, CheckChangesResponse> {
  // Each check holds a copy of the state.
  const queue = createKeyedQueue(2)

  async function check(calls: readonly ProposedCall[], context: ScheduledContext) {
    context.signal.throwIfAborted()
    const term = current()
    const pause = (): Promise<void> => context.takeTurn?.() ?? setImmediate()
    const pipeline = await createScratchPipeline(term.pipeline, pause)
    const routes = routesOf(servicesOn(() => ({ ...term, pipeline })))
    const refusals: RefusedCall[] = []
    for (const [index, call] of calls.entries()) {
      await pause()
      context.signal.throwIfAborted()

      const route = routes.get(call.method)
      if (!route) refuseField(`calls[${index}].method`, 'must create or update a resource')

      const shortages = pipeline.shortages()
      try {
        const nested = { ...context, method: route.method.path }
        checkNestedRequest(current, nested, call.request ?? {})
        await route.handle(decode(route, call), nested)
      } catch (error) {
        if (!(error instanceof KeelsonError) || error.code === 'INTERNAL') throw error

        refusals.push({ ...refusalOf(error), index, tentative: pipeline.shortages() > shortages })
      }
    }

    await term.pipeline.settled()
    return { refusals }
  }

  return async ({ calls }, context) => {
    requireReadAccess(context)
    const { identity } = context
    const caller = identity.kind === 'user' ? (identity.tenant ?? '') : ''
    return queue.run(topLevelTenant(caller), () => check(calls, context))
  }
}

function routesOf(services: Services): ReadonlyMap<string, Route> {
  const routes = new Map<string, Route>()
  for (const [service, handlers] of services) {
    for (const [key, handle] of Object.entries(handlers)) {
      const method = service[key]!
      if (CHECKABLE.test(rpcMethodName(method.path))) {
        routes.set(rpcMethodName(method.path), { method, handle })
      }
    }
  }

  return routes
}

/** The round trip through the wire format rejects values that no real request can carry. */
function decode({ method }: Route, { request = {} }: ProposedCall): unknown {
  try {
    const message = messagesOf(method).request
    return message.decode(message.encode(message.fromJSON(request)).finish())
  } catch {
    return refuseField('request', `is not a valid ${rpcMethodName(method.path)}Request`)
  }
}

function refusalOf({ code, details, message, reason, report }: KeelsonError): RefusedCall {
  return RefusedCall.fromPartial({
    code: CODES[code],
    error: message,
    details: [...details],
    reason: reason ?? '',
    placementReport: report ? placementReportCodec.write(report as PlacementReport) : undefined,
  })
}
