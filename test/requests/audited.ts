/** The API of a test cluster behind the audit and rate-limit interceptors. */
import { randomUUID } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ListAuditEntriesResponse } from '@keelson/shared/api'
import { messagesOf } from '@keelson/shared/contract'
import type { CallContext } from '@keelson/shared/grpc'
import type { AuditEntry } from '@keelson/shared/model'
import type { Identity } from '@keelson/shared/pki'
import { seededRng } from '@keelson/shared/runtime'
import { rpcMethodName } from '../../coordinator/src/api/authorization.ts'
import { servedMethods } from '../../coordinator/src/api/fixture.ts'
import {
  createRateLimit,
  createRecorder,
  withInterceptors,
} from '../../coordinator/src/api/index.ts'
import { runQueryInline } from '../../coordinator/src/placement-worker/index.ts'
import { openUploads } from '../../coordinator/src/store/uploads/index.ts'
import type { TestCluster } from './cluster.ts'

/** Calls are the administrator's by default. A stream is read up to its first message. */
export interface AuditedApi {
  call(method: string, request: object, identity?: Identity, address?: string): Promise<unknown>
  list(request: object, identity?: Identity): Promise<ListAuditEntriesResponse>
  entries(): AuditEntry[]
}

/** The administrator of a tenant, or of the cluster. */
export function adminOf(tenant = ''): Identity {
  return { kind: 'user', name: 'ada', role: 'admin', ...(tenant && { tenant }) }
}

/** `perSecond` is the rate limit. */
export function auditedApi(cluster: TestCluster, perSecond = 0): AuditedApi {
  const { clock, term } = cluster
  const recorder = createRecorder({ clock, term, log: { info: () => undefined } })
  const limit = createRateLimit(clock, perSecond, () => undefined)
  const uploads = openUploads(join(tmpdir(), `keelson-uploads-${randomUUID()}`), 0)
  const services = servedMethods(
    { ask: runQueryInline, clock, current: term, library: new Map(), rng: seededRng(7), uploads },
    (server) => withInterceptors(server, { limit, recorder }),
  )

  const methods = new Map(
    [...services.values()].flat().map((one) => [rpcMethodName(one[0].path), one]),
  )

  const call: AuditedApi['call'] = async (
    name,
    json,
    identity = adminOf(),
    address = '192.0.2.1',
  ) => {
    const [method, handle] = methods.get(name)!
    const context: CallContext = {
      identity,
      method: method.path,
      peer: `${address}:50000`,
      deadlineMs: Infinity,
      signal: new AbortController().signal,
      header: () => undefined,
      tell: () => undefined,
    }

    const isEmpty = Object.keys(json).length === 0
    const request = isEmpty
      ? method.requestDeserialize(Buffer.alloc(0))
      : messagesOf(method).request.fromJSON(json)

    const response = handle(method.requestStream ? [] : request, context)
    if (response instanceof Promise) return response

    for await (const first of response as AsyncIterable<unknown>) return first
    return undefined
  }

  return {
    call,
    list: async (request, identity) =>
      (await call('ListAuditEntries', request, identity)) as ListAuditEntriesResponse,
    entries: () => [...cluster.state.table('securityAudit').values()],
  }
}
