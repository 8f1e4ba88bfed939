/** Runs the calls of tenants in the turns that the scheduler gives them. */
import type { CallContext } from '@keelson/shared/grpc'
import { rpcMethodName } from '../authorization.ts'
import { isRead } from '../roles.ts'
import { type Message, tenantOf } from '../tenancy/index.ts'
import type { ScheduledContext } from '../term.ts'
import type { TenantScheduler } from './scheduler.ts'

type Handler = (request: Message, context: ScheduledContext) => unknown

/** Wraps the handler of a unary or server-streaming method. */
export function withScheduling(
  handle: Handler,
  isStream: boolean,
  scheduler: TenantScheduler,
): Handler {
  async function begin(tenant: string, request: Message, context: CallContext): Promise<unknown> {
    const takeTurn = (): Promise<void> => scheduler.takeTurn(tenant)
    await takeTurn()

    // A client that has given up may already have sent a later change.
    context.signal.throwIfAborted()
    return handle(request, { ...context, takeTurn })
  }

  function unary(tenant: string, request: Message, context: CallContext): Promise<unknown> {
    const close = scheduler.open(tenant, 'requests')
    return begin(tenant, request, context).finally(close)
  }

  async function* stream(tenant: string, request: Message, context: CallContext): AsyncGenerator {
    // Consoles and downloads only relay data, and must not stall behind a script.
    const isWatch = isRead(rpcMethodName(context.method))
    const close = scheduler.open(tenant, 'streams')

    try {
      const messages = (await begin(tenant, request, context)) as AsyncIterable<unknown>
      for await (const message of messages) {
        yield message
        if (isWatch) await scheduler.takeTurn(tenant)
      }
    } finally {
      close()
    }
  }

  return (request, context) => {
    const tenant = tenantOf(context)
    if (tenant === undefined || context.method.endsWith('/WriteConsole')) {
      return handle(request, context)
    }

    return (isStream ? stream : unary)(tenant, request, context)
  }
}
