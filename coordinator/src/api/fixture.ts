/** Test fixture: collects all API handlers, so that tests can call them without a network. */
import { isCode } from '@keelson/shared/errors'
import type { CallContext, Server, ServiceMethods } from '@keelson/shared/grpc'
import { type ApiOptions, serveApi } from './serve.ts'

/** What answers a call: with a promise, or with many answers one after the other. */
export type Call = (request: unknown, context: CallContext) => unknown

/** A method of the contract. */
export type Method = ServiceMethods[string]

/** Every method with its handler, by service. */
export function servedMethods(
  options: Partial<ApiOptions>,
  wrap: (server: Server) => Server = (server) => server,
): ReadonlyMap<string, readonly (readonly [Method, Call])[]> {
  const services = new Map<string, [Method, Call][]>()

  const serve = (service: ServiceMethods, handlers: Readonly<Record<string, Call>>) => {
    for (const [name, method] of Object.entries(service)) {
      const [, path = ''] = method.path.split('/')
      const known = services.get(path) ?? []
      services.set(path, [...known, [method, handlers[name]!]])
    }
  }

  serveApi(wrap({ serve } as unknown as Server), options as ApiOptions)
  return services
}

/** Whether a call passes authorization, which shows as a failure for lack of a coordinator. */
export async function mayCallMethod(
  [method, call]: readonly [Method, Call],
  identity: CallContext['identity'],
): Promise<boolean> {
  const { signal } = new AbortController()
  const context = { identity, method: method.path, signal } as CallContext
  const request = method.requestStream ? [] : method.requestDeserialize(Buffer.alloc(0))
  try {
    const answer = call(request, context) as AsyncIterator<unknown> | Promise<unknown>
    await ('next' in answer ? answer.next() : answer)
  } catch (error) {
    return !REFUSALS.some((code) => isCode(error, code))
  }

  return true
}

const REFUSALS = ['PERMISSION_DENIED', 'UNAUTHENTICATED', 'UNIMPLEMENTED'] as const

/** Where no coordinator is. */
export const NO_COORDINATOR: Partial<ApiOptions> = {
  current() {
    throw new Error('no coordinator')
  },
}
