/** Looks up an RPC's request and response types, which are named after the method. */
import * as api from '../api/index.ts'
import type { Method } from '../grpc/index.ts'

/** A method's request and response types, with their proto3 JSON conversions. */
export interface MethodMessages {
  readonly request: api.MessageFns<object>
  readonly response: api.MessageFns<object>
}

const GENERATED: Readonly<Record<string, unknown>> = api

/** A request for a method, with `fields` set and all others at their defaults. */
export function requestFor<Request>(
  method: Pick<Method<Request, never>, 'path' | 'requestSerialize'>,
  fields: object,
): Request {
  return messagesOf(method).request.fromPartial(fields) as Request
}

/** An answer of a method in proto3 JSON. */
export function responseToJson(method: Pick<Method<never, never>, 'path'>, answer: object): object {
  return messagesOf(method).response.toJSON(answer) as object
}

/** The messages of a method of `keelson.v1`. */
export function messagesOf({ path }: Pick<Method<never, never>, 'path'>): MethodMessages {
  const name = path.slice(path.lastIndexOf('/') + 1)
  return {
    request: GENERATED[`${name}Request`] as api.MessageFns<object>,
    response: GENERATED[`${name}Response`] as api.MessageFns<object>,
  }
}
