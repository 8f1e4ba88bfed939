/**
 * Applies a request with an `Idempotency-Key` header at most once. Responses are not stored, as
 * some contain secrets: a retry gets the resource as it is now, and the original operation.
 */
import { createHmac } from 'node:crypto'
import { contractOf, messagesOf, requestFor } from '@keelson/shared/contract'
import { KeelsonError } from '@keelson/shared/errors'
import {
  type CallContext,
  IDEMPOTENCY_KEY_HEADER,
  type Server,
  type ServiceMethods,
} from '@keelson/shared/grpc'
import type { ObjectMeta } from '@keelson/shared/model'
import { createKeyedQueue } from '@keelson/shared/runtime'
import {
  type AnyResource,
  type AppliedRequest,
  findResource,
  KINDS,
  refuseField,
  requireKeyAllowance,
} from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { requireWriteAccess, rpcMethodName } from '../authorization.ts'
import type { ConditionalContext } from '../mutation.ts'
import { qualifiedNameOf } from '../resource.ts'
import { isRead } from '../roles.ts'
import type { Message } from '../tenancy/index.ts'
import type { CurrentTerm } from '../term.ts'

type Method = ServiceMethods[string]
type Handler = (request: Message, context: ConditionalContext) => Promise<Message>
type Found = readonly [field: string, item: { readonly meta: ObjectMeta }]

const KEY = /^[!-~]{1,128}$/
const RESOURCES: readonly AnyResource[] = KINDS.flatMap(({ resource }) => resource ?? [])
/** Response fields, of any method or of one, that only comment. A retry leaves them empty. */
const COMMENTS: ReadonlySet<string> = new Set([
  'RestoreBackup.app',
  'deletedVolumes',
  'deletionPlan',
  'deletions',
  'detachedVolumes',
  'diskPlans',
  'effects',
  'loginWarning',
  'migrationWarning',
  'notes',
  'overwrittenVolumes',
  'placementReport',
  'unaffectedVms',
  'warning',
])

/** The same server, whose changing methods honor idempotency keys. */
export function withIdempotencyKeys(server: Server, current: CurrentTerm): Server {
  const byPath = new Map<string, Handler>()
  // A retry waits for the first attempt, if that is still running.
  const attempts = createKeyedQueue(Number.POSITIVE_INFINITY)

  const atMostOnce =
    (method: Method, handle: Handler): Handler =>
    async (request, context) => {
      const { identity } = context
      const key = context.header(IDEMPOTENCY_KEY_HEADER)
      if (key === undefined || identity.kind !== 'user' || request.dryRun) {
        return handle(request, context)
      }

      if (!KEY.test(key)) {
        refuseField(IDEMPOTENCY_KEY_HEADER, 'use 1 to 128 ASCII characters without spaces')
      }

      const { name, tenant = '' } = identity
      const tenantUid = current().pipeline.state.table('tenant').get(tenant)?.meta.uid
      const id = hash(key, [tenantUid, name])
      const requestHash = hash(key, [method.path, messagesOf(method).request.toJSON(request)])
      return attempts.run(id, async () => {
        context.signal.throwIfAborted()
        const { settled, state } = current().pipeline
        const applied = state.table('idempotencyKey').get(id)
        if (!applied) {
          requireKeyAllowance(state, tenant)
          const kinds = resourcesIn(method, request).map(({ kind }) => kind)
          const conditions = { key: { id, kinds, requestHash, tenant } }
          return handle(request, { ...context, conditions })
        }

        requireWriteAccess(context)
        await settled()

        if (applied.requestHash !== requestHash) {
          refuseField(IDEMPOTENCY_KEY_HEADER, 'was used for another request; choose a new one')
        }

        const found = await readResources(state, applied, byPath, context)
        return replay(method, applied, found)
      })
    }

  return {
    ...server,
    serve(service, handlers) {
      const wrapped = Object.entries(handlers as Record<string, Handler>).map(([name, handle]) => {
        const method = service[name]!
        byPath.set(method.path, handle)
        return [name, takesKey(method) ? atMostOnce(method, handle) : handle]
      })

      server.serve(service, Object.fromEntries(wrapped))
    },
  }
}

/** A batch has a transaction for each item, and the items' names identify a retry. */
function takesKey({ path, responseStream }: Method): boolean {
  const name = rpcMethodName(path)
  if (responseStream || !path.startsWith('/keelson.v1.')) return false
  return !isRead(name) && !/^(Batch|Get|List)/.test(name)
}

/** Keyed, so that the store reveals nothing about a secret in the request. */
function hash(key: string, json: unknown): string {
  // Clients encode the entries of a map in any order.
  const text = JSON.stringify(json, (_, value) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value,
  )

  return createHmac('sha256', key).update(text).digest('hex').slice(0, 32)
}

function emptyResponse(method: Method): Message {
  return messagesOf(method).response.fromJSON({}) as Message
}

function resourcesIn(method: Method, request: Message): readonly AnyResource[] {
  if (rpcMethodName(method.path) === 'UpdateLabels') return [findResource(request.kind as string)]
  if (rpcMethodName(method.path) === 'CreateSnapshotGroup') return [findResource('snapshot')]

  const empty = emptyResponse(method)
  return RESOURCES.filter(({ message }) => {
    const { item } = contractOf(message)
    return item in empty && empty[item] === undefined
  })
}

/** Those that still exist, with their response fields. Get methods apply the caller's rights. */
async function readResources(
  state: StateView,
  { resources }: AppliedRequest,
  byPath: ReadonlyMap<string, Handler>,
  context: CallContext,
): Promise<readonly Found[]> {
  const found: Found[] = []
  for (const { id, kind, uid } of resources) {
    const record = state.table(kind).get(id)
    if (record?.meta.uid !== uid) continue

    const resource = RESOURCES.find((one) => one.kind === kind)!
    const { get, item } = contractOf(resource.message)
    const request = requestFor(get, { name: qualifiedNameOf(resource, record) })
    const response = await byPath.get(get.path)!(request, { ...context, method: get.path })
    found.push([item, response[item] as Found[1]])
  }

  return found
}

/** Raises ALREADY_EXISTS if the response would lack something that the caller needs. */
function replay(
  method: Method,
  { operation, resources, time }: AppliedRequest,
  found: readonly Found[],
): Message {
  const name = rpcMethodName(method.path)
  const items = found.map(([, item]) => item)
  const [first] = items
  if (name === 'UpdateLabels' && first) {
    return { labels: first.meta.labels, resourceVersion: first.meta.resourceVersion }
  }

  if (name === 'CreateSnapshotGroup' && first && items.length === resources.length) {
    return { snapshots: items, operation }
  }

  const empty = emptyResponse(method)

  const isKnown = (field: string): boolean => {
    const isComment = COMMENTS.has(field) || COMMENTS.has(`${name}.${field}`)
    if (isComment || (field === 'operation' && empty[field] === '')) return true

    const isResource = RESOURCES.some(({ message }) => contractOf(message).item === field)
    return isResource && (first !== undefined || name.startsWith('Delete'))
  }

  if (Object.keys(empty).every(isKnown)) {
    return { ...empty, ...(empty.operation === '' && { operation }), ...Object.fromEntries(found) }
  }

  throw new KeelsonError(
    'ALREADY_EXISTS',
    `this ${name} request was accepted at ${new Date(time).toISOString()}, and was not repeated`,
    {
      reason: 'already-applied',
      details: [operation ? `see operation ${operation}` : 'read the current state for its result'],
    },
  )
}
