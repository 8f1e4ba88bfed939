/** Limits the tokens of a tenant that is suspended or being deleted to reading. */
import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext } from '@keelson/shared/grpc'
import { deletingTenantOf, type StateView, suspensionOf } from '../../state/index.ts'
import { rpcMethodName } from '../authorization.ts'
import { isRead } from '../roles.ts'
import type { Term } from '../term.ts'
import { tenantOf } from './view.ts'

/** PERMISSION_DENIED if the state of the caller's tenant excludes the method. */
export function suspensionError(state: StateView, context: CallContext): KeelsonError | undefined {
  if (isRead(rpcMethodName(context.method))) return undefined
  return readOnlyError(state, tenantOf(context))
}

/** The refusal of every change by the tenant's tokens; undefined if they may make changes. */
export function readOnlyError(
  state: StateView,
  tenant: string | undefined,
): KeelsonError | undefined {
  if (deletingTenantOf(state, tenant) !== undefined) {
    return new KeelsonError('PERMISSION_DENIED', `tenant "${tenant}" is being deleted`, {
      reason: 'deleting',
    })
  }

  const reason = suspensionOf(state, tenant)?.reason
  if (reason === undefined) return undefined
  return new KeelsonError(
    'PERMISSION_DENIED',
    `tenant "${tenant}" is suspended${reason && `: ${reason}`}`,
    {
      reason: 'suspended',
      details: ['it has read access until an administrator resumes it'],
    },
  )
}

/** Ends a console, SSH session or download when the tenant is suspended. Watches continue. */
export async function* untilSuspended<T>(
  { feed, state }: Term['pipeline'],
  context: CallContext,
  open: (context: CallContext) => AsyncIterable<T>,
): AsyncGenerator<T> {
  if (isRead(rpcMethodName(context.method))) return yield* open(context)

  const suspended = new AbortController()
  const unsubscribe = feed.subscribe(({ changes }) => {
    const error = changes.some(({ kind }) => kind === 'tenant') && suspensionError(state, context)
    if (error) suspended.abort(error)
  })

  try {
    yield* open({ ...context, signal: AbortSignal.any([context.signal, suspended.signal]) })
  } catch (error) {
    if (!suspended.signal.aborted) throw error
  } finally {
    unsubscribe()
  }

  suspended.signal.throwIfAborted()
}
