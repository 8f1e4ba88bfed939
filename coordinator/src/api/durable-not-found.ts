/**
 * Delays NOT_FOUND responses until the state is durable, because an in-memory deletion may still
 * fail to commit.
 */
import { isCode } from '@keelson/shared/errors'
import type { CallContext } from '@keelson/shared/grpc'
import type { CurrentTerm } from './term.ts'

type Handler = (request: unknown, context: CallContext) => unknown

/** The same handlers, which say NOT_FOUND only when that is durable. Streams are left alone. */
export function withDurableNotFound<H extends object>(handlers: H, current: CurrentTerm): H {
  const entries = Object.entries(handlers as Record<string, Handler>)
  return Object.fromEntries(
    entries.map(([name, handle]) => [
      name,
      (request: unknown, context: CallContext) => {
        const answer = handle.call(handlers, request, context)
        if (!(answer instanceof Promise)) return answer
        return answer.catch(async (error) => {
          if (isCode(error, 'NOT_FOUND')) await current(context).pipeline.settled()
          throw error
        })
      },
    ]),
  ) as H
}
