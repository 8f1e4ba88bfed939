/**
 * Refuses requests that exceed the limits in the proto files. A resource that an earlier release
 * stored above a limit can still be updated, as long as the field does not grow.
 */
import { contractOf } from '@keelson/shared/contract'
import { CODES, KeelsonError } from '@keelson/shared/errors'
import { type DescMessage, requestTypeOf, typeOf } from '@keelson/shared/fields'
import type { CallContext, ReducedRequest, RequestScreen } from '@keelson/shared/grpc'
import {
  type BatchItem,
  describeExcess,
  measureRequest,
  type Oversize,
  withoutOversizedItems,
} from '@keelson/shared/request-limits'
import { type AnyResource, KINDS } from '../kinds/index.ts'
import type { Interceptors } from './audit/index.ts'
import { rpcMethodName } from './authorization.ts'
import { resolveCaller, resolveRequest } from './names/index.ts'
import { type Message, withTenantView } from './tenancy/index.ts'
import type { CurrentTerm } from './term.ts'

/** The check of a server. Its refusals are audited and rate-limited like other calls. */
export function createRequestScreen(
  current: CurrentTerm,
  { limit, limitAnonymous, recorder }: Interceptors,
): RequestScreen {
  return (path, encoded) => {
    const oversize = measureRequest(requestTypeOf(path), encoded)
    if (!oversize) return undefined

    return async (context) => {
      try {
        if (context.identity.kind === 'anonymous') limitAnonymous?.(context)

        await limit(context)
        if (oversize.items) return reduceBatch(encoded, oversize.items)

        refuseOversize(oversize, storedOversize(current, context, oversize.name))
        return undefined
      } catch (error) {
        recorder?.failed(recorder.begin(context, { name: oversize.name }), error)
        throw error
      }
    }
  }
}

/** The items of a batch fail independently, so an oversized one is left out and gets an error. */
function reduceBatch<T extends Buffer | string>(
  encoded: T,
  items: readonly BatchItem[],
): ReducedRequest<T> {
  return {
    encoded: withoutOversizedItems(encoded, items),
    complete(response) {
      const results = [...(response as { readonly results: readonly object[] }).results]
      for (const [index, { problem }] of items.entries()) {
        if (problem) results.splice(index, 0, { code: CODES.INVALID_ARGUMENT, message: problem })
      }

      return { results }
    },
  }
}

/** The same check for a request in proto3 JSON that arrived within another. */
export function checkNestedRequest(current: CurrentTerm, context: CallContext, json: object): void {
  const oversize = measureRequest(requestTypeOf(context.method), JSON.stringify(json))
  if (oversize) refuseOversize(oversize, storedOversize(current, context, oversize.name))
}

/** The same check for a spec in proto3 JSON that would replace the spec of a record. */
export function checkSpecLimits(resource: AnyResource, record: object, spec: object): void {
  const oversize = measureSpec(resource, spec)
  if (oversize) refuseOversize(oversize, measureStored(resource, record))
}

function refuseOversize({ excesses }: Oversize, stored: Oversize | undefined): void {
  for (const [limit, { path, size }] of excesses) {
    // After an incomplete scan, the rest of the request could be of any size.
    const isAlreadyStored =
      Number.isFinite(size) && size <= (stored?.excesses.get(limit)?.size ?? 0)
    if (isAlreadyStored) continue

    throw new KeelsonError('INVALID_ARGUMENT', describeExcess(limit, path), { reason: 'too-large' })
  }
}

/** What the resource that a call updates exceeds already, if the caller can see it. */
function storedOversize(
  current: CurrentTerm,
  context: CallContext,
  name: string,
): Oversize | undefined {
  const method = rpcMethodName(context.method)
  const resource = KINDS.find((kind) => method === `Update${kind.resource?.message}`)?.resource
  if (!resource || context.identity.kind !== 'user') return undefined

  const { pipeline, whole = pipeline.state } = withTenantView(current)(context)
  const caller = resolveCaller(whole, context)
  const { name: id } = resolveRequest(caller, requestTypeOf(context.method), { name })
  const record = pipeline.state.table(resource.kind).get(id as string)
  return record && measureStored(resource, record)
}

function measureStored(resource: AnyResource, record: object): Oversize | undefined {
  const { spec } = resource.codec.write(record) as Message
  const json = contractOf(resource.message).message.toJSON({ spec }) as Message
  return measureSpec(resource, json.spec)
}

function measureSpec(resource: AnyResource, spec: unknown): Oversize | undefined {
  const type = specRequestType(resource)
  return type && measureRequest(type, JSON.stringify({ spec }))
}

/** A spec has limits if a request can contain it, and the create request then does. */
function specRequestType({ message }: AnyResource): DescMessage | undefined {
  const type = contractOf(message).create && typeOf(`keelson.v1.Create${message}Request`)
  return type?.field.spec && type
}
