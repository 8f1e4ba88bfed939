/** Fills in the field `deletions` of every response that has one, without help from its handler. */
import { typeOf } from '@keelson/shared/fields'
import type { ServiceMethods } from '@keelson/shared/grpc'
import type { Deletions } from '@keelson/shared/model'
import { rpcMethodName } from './authorization.ts'
import type { ConditionalContext } from './mutation.ts'

type Handler = (request: object, context: ConditionalContext) => Promise<object>

/** The same handlers, which report what their commands delete. */
export function withReportedDeletions<H extends object>(service: ServiceMethods, handlers: H): H {
  const wrapped = Object.entries(handlers as Readonly<Record<string, Handler>>).map(
    ([key, handle]) => {
      const { path, responseStream } = service[key]!
      const isUnary = path.startsWith('/keelson.v1.') && !responseStream
      return [key, isUnary ? reporting(rpcMethodName(path), handle) : handle]
    },
  )

  return Object.fromEntries(wrapped)
}

function reporting(method: string, handle: Handler): Handler {
  let hasField: boolean | undefined

  return (request, context) => {
    hasField ??= 'deletions' in typeOf(`keelson.v1.${method}Response`).field
    return hasField ? handleAndReport(handle, request, context) : handle(request, context)
  }
}

async function handleAndReport(
  handle: Handler,
  request: object,
  context: ConditionalContext,
): Promise<object> {
  const found: Deletions[] = []
  const response = await handle(request, { ...context, onDeletions: (one) => found.push(one) })
  if (found.length === 0) return response

  const volumes = found.flatMap((one) => one.volumes)
  const snapshots = found.flatMap((one) => one.snapshots)
  return { ...response, deletions: { volumes, snapshots } }
}
