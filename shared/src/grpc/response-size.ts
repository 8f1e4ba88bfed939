/**
 * Keeps responses within the message size limit. Users control record sizes, so a list page may be
 * cut short, with a page token that continues it.
 */
import { KeelsonError } from '../errors/index.ts'
import { formatSize } from '../model/index.ts'
import type { UnaryHandler } from './calls.ts'
import type { UnaryMethod } from './methods.ts'

/** How full a page is made that was too large, so that the next try is the last one. */
const FILL = 0.8

/** A response with its encoding. */
export interface EncodedResponse<Res> {
  readonly answer: Res
  readonly bytes: Buffer
}

/**
 * Wraps a handler to encode its responses. An oversized page is requested again, smaller, until it
 * fits; any other response above `limitBytes` is RESOURCE_EXHAUSTED.
 */
export function withResponseLimit<Req, Res>(
  method: Pick<UnaryMethod<Req, Res>, 'responseSerialize'>,
  handler: UnaryHandler<Req, Res>,
  limitBytes: number,
): UnaryHandler<Req, EncodedResponse<Res>> {
  return async (request, context) => {
    for (let asked = request; ;) {
      const answer = await handler(asked, context)
      const bytes = method.responseSerialize(answer)
      if (bytes.length <= limitBytes) return { answer, bytes }
      if (!isPaged(asked)) throw tooLarge(bytes.length, limitBytes)

      const items = Math.min(longestList(answer), asked.pageSize || Number.POSITIVE_INFINITY)
      if (items < 2) throw tooLarge(bytes.length, limitBytes)

      const fits = Math.floor((items * FILL * limitBytes) / bytes.length)
      asked = { ...asked, pageSize: Math.max(1, fits) }
    }
  }
}

function isPaged(request: unknown): request is { readonly pageSize: number } {
  return typeof request === 'object' && request !== null && 'pageSize' in request
}

function longestList(answer: unknown): number {
  const lists = Object.values(answer as object).filter(Array.isArray)
  return Math.max(0, ...lists.map(({ length }) => length))
}

function tooLarge(bytes: number, limitBytes: number): KeelsonError {
  return new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `the response has ${formatSize(bytes)}, but the message size limit is ${formatSize(limitBytes)}`,
    { details: ['request less data; any change in the request has been applied'] },
  )
}
