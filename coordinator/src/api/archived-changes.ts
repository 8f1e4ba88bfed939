/** Delays the response to a change until the nodes have archived it, so a recovery keeps it. */
import type { CallContext } from '@keelson/shared/grpc'
import { rpcMethodName } from './authorization.ts'
import { isRead } from './roles.ts'
import type { CurrentTerm } from './term.ts'

type Handler = (request: unknown, context: CallContext) => unknown

/** The same handlers. Reads and streams are left alone, and so are the polls of agents. */
export function withArchivedChanges<H extends object>(handlers: H, current: CurrentTerm): H {
  const entries = Object.entries(handlers as Record<string, Handler>)
  return Object.fromEntries(
    entries.map(([name, handle]) => [
      name,
      (request: unknown, context: CallContext) => {
        const answer = handle.call(handlers, request, context)
        if (!(answer instanceof Promise) || !mayChange(context)) return answer

        return answer.then(async (response) => {
          await archived(current)
          return response
        })
      },
    ]),
  ) as H
}

/** Anonymous callers enroll nodes and sign in. */
function mayChange({ identity, method }: CallContext): boolean {
  const isClient = identity.kind === 'user' || identity.kind === 'anonymous'
  return isClient && !isRead(rpcMethodName(method))
}

/** The change is durable even if its term has ended meanwhile, and the next leader archives it. */
function archived(current: CurrentTerm): Promise<void> | undefined {
  try {
    return current().archive?.settled()
  } catch {
    return undefined
  }
}
