/**
 * Wraps API handlers to translate tenant-scoped names ("web") to IDs ("shop/web") in requests, and
 * back in responses.
 */
import type { ListRequest } from '@keelson/shared/contract'
import { type DescMessage, typeOf } from '@keelson/shared/fields'
import type { CallContext, ServiceHandlers, ServiceMethods } from '@keelson/shared/grpc'
import type { StateView } from '../../state/index.ts'
import { rpcMethodName } from '../authorization.ts'
import { type Batch, guardBatchItems, type Message } from '../tenancy/index.ts'
import type { CurrentTerm } from '../term.ts'
import { hasNames } from './fields.ts'
import { resolveList } from './filters.ts'
import type { Caller } from './lookup.ts'
import { resolveRequest } from './requests.ts'
import { presentMessage } from './responses.ts'

type Handler = (request: unknown, context: CallContext) => unknown

interface Types {
  readonly input: DescMessage
  readonly output: DescMessage
}

/** The same handlers, with names translated in both directions. */
export function withScopedNames<S extends ServiceMethods>(
  service: S,
  handlers: ServiceHandlers<S>,
  current: CurrentTerm,
): ServiceHandlers<S> {
  const wrapped = Object.entries(handlers as Readonly<Record<string, Handler>>).map(
    ([key, handle]) => {
      const method = service[key]!
      return [key, method.path.startsWith('/keelson.v1.') ? wrap(method, handle, current) : handle]
    },
  )

  return Object.fromEntries(wrapped)
}

/** The user of a call, on the whole state. */
export function resolveCaller(state: StateView, { identity }: CallContext): Caller {
  const user = identity.kind === 'user' ? identity : undefined
  return { state, tenant: user?.tenant ?? '', isKubernetes: user?.role === 'kubernetes' }
}

function wrap(method: ServiceMethods[string], handle: Handler, current: CurrentTerm): Handler {
  let types: Types | false | undefined

  return (request, context) => {
    if (context.identity.kind !== 'user') return handle(request, context)

    types ??= typesWithNames(rpcMethodName(method.path))

    const state = types && stateOf(current, context)
    if (!types || !state) return handle(request, context)

    const call = { ...types, caller: resolveCaller(state, context), context, handle }
    return (method.responseStream ? stream : unary)(call, request as Message)
  }
}

function typesWithNames(method: string): Types | false {
  const input = typeOf(`keelson.v1.${method}Request`)
  const output = typeOf(`keelson.v1.${method}Response`)
  return (hasNames(input) || hasNames(output)) && { input, output }
}

/** Undefined between terms. The handler reports that, after it has authorized the caller. */
function stateOf(current: CurrentTerm, context: CallContext): StateView | undefined {
  try {
    return current(context).pipeline.state
  } catch {
    return undefined
  }
}

interface Call extends Types {
  readonly caller: Caller
  readonly context: CallContext
  readonly handle: Handler
}

async function unary(call: Call, request: Message): Promise<Message> {
  return presentMessage(call.caller, call.output, (await invoke(call, request)) as Message)
}

async function* stream(call: Call, request: Message): AsyncGenerator<Message> {
  for await (const response of invoke(call, request) as AsyncIterable<Message>) {
    yield presentMessage(call.caller, call.output, response)
  }
}

function invoke({ caller, context, handle, input, output }: Call, request: unknown): unknown {
  const batchItem = input.field.requests?.message
  if (batchItem) {
    const resolve = (one: unknown): Message => resolveRequest(caller, batchItem, one as Message)
    return guardBatchItems(handle, resolve, request as Batch, context)
  }

  const resolved: unknown = resolveRequest(caller, input, request as Message)
  const listItem = input.field.where && output.fields[0]?.message
  return handle(
    listItem ? resolveList(caller, listItem, resolved as ListRequest) : resolved,
    context,
  )
}
