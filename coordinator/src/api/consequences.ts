/** Fills in `deletions` and `effects` of every response that has them, for any handler. */
import { typeOf } from '@keelson/shared/fields'
import type { ServiceMethods } from '@keelson/shared/grpc'
import type { Deletions, Effect } from '@keelson/shared/model'
import { rpcMethodName } from './authorization.ts'
import type { ConditionalContext } from './mutation.ts'

type Handler = (request: object, context: ConditionalContext) => Promise<object>

/** The same handlers, which report what their commands delete and affect. */
export function withReportedConsequences<H extends object>(
  service: ServiceMethods,
  handlers: H,
): H {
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
  let fields: readonly string[] | undefined

  return (request, context) => {
    fields ??= ['deletions', 'effects'].filter(
      (field) => field in typeOf(`keelson.v1.${method}Response`).field,
    )

    return fields.length > 0
      ? handleAndReport(handle, fields, request, context)
      : handle(request, context)
  }
}

async function handleAndReport(
  handle: Handler,
  fields: readonly string[],
  request: object,
  context: ConditionalContext,
): Promise<object> {
  const deletions: Deletions[] = []
  const items: Effect[] = []
  const response = await handle(request, {
    ...context,
    onOutcome(outcome) {
      if (outcome.deletions && fields.includes('deletions')) deletions.push(outcome.deletions)
      if (outcome.effects && fields.includes('effects')) items.push(...outcome.effects.items)
    },
  })

  const volumes = deletions.flatMap((one) => one.volumes)
  const snapshots = deletions.flatMap((one) => one.snapshots)
  return {
    ...response,
    ...(deletions.length > 0 && { deletions: { volumes, snapshots } }),
    ...(items.length > 0 && { effects: { items } }),
  }
}
