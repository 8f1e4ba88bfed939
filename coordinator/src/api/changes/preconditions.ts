/**
 * Handles the request fields that mean the same for every kind: `expected_uid`,
 * `expected_source_uid`, `expected_generation`, `update_mask`, and "node/name". Handlers get a
 * request without them.
 */
import { int64 } from '@keelson/shared/codec'
import { contractOf, messagesOf } from '@keelson/shared/contract'
import type { ServiceMethods } from '@keelson/shared/grpc'
import { localName, scopeOf } from '@keelson/shared/model'
import {
  type AnyResource,
  findResource,
  KINDS,
  type NamedKind,
  refuseField,
  requireFound,
} from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { requireWriteAccess } from '../authorization.ts'
import type { ConditionalContext } from '../mutation.ts'
import type { Message } from '../tenancy/index.ts'
import type { CurrentTerm } from '../term.ts'
import { applyUpdateMask } from './update-mask.ts'

type Handler = (request: ChangeRequest, context: ConditionalContext) => unknown

type ChangeRequest = Message & {
  readonly name?: string
  readonly node?: string
  readonly spec?: Message
  readonly specPatch?: Message
  readonly updateMask?: readonly string[]
  readonly expectedUid?: string
  readonly expectedSourceUid?: string
  readonly expectedGeneration?: bigint
}

/**
 * Wraps the handlers of a service. It must run before the field rules for tenants, which check the
 * merged spec, and `current` must give a tenant its own view.
 */
export function withPreconditions<H extends object>(
  service: ServiceMethods,
  handlers: H,
  current: CurrentTerm,
): H {
  const resource = KINDS.find(
    (kind) => kind.resource && contractOf(kind.resource.message).service === service,
  )?.resource

  const wrapped = Object.entries(handlers as Record<string, Handler>).map(([key, handle]) => {
    const method = service[key]!
    const isPlainStream =
      method.responseStream && !('expectedUid' in messagesOf(method).request.fromJSON({}))
    if (isPlainStream || !(resource || key === 'updateLabels')) return [key, handle]

    const conditional: Handler = async (given, context) => {
      const request = resource?.find && !key.startsWith('create') ? withNode(given) : given
      if (request.expectedSourceUid) {
        const { expectedSourceUid: uid, ...plain } = request
        const expected = { ...sourceOf(plain), uid, generation: 0 }
        return handle(plain, { ...context, conditions: { ...context.conditions, expected } })
      }

      const { expectedGeneration, expectedUid, specPatch, updateMask } = request
      if (!(expectedGeneration || expectedUid || specPatch || updateMask)) {
        return handle(request, context)
      }

      requireWriteAccess(context)

      const { state } = current(context).pipeline
      const target = resource ?? findResource(request.kind as string)
      const expected = {
        noun: target.noun,
        id: targetId(state, target, method, request),
        uid: expectedUid ?? '',
        generation: int64.read(expectedGeneration ?? 0n, 'expected_generation'),
      }

      return handle(plainRequest(state, target, expected.id, request), {
        ...context,
        conditions: { ...context.conditions, expected },
      })
    }

    const streaming: Handler = async function* (given, context) {
      yield* (await conditional(given, context)) as AsyncIterable<unknown>
    }

    return [key, method.responseStream ? streaming : conditional]
  })

  return Object.fromEntries(wrapped)
}

/** Splits the qualified name of a pool or bridge. */
function withNode(request: ChangeRequest): ChangeRequest {
  const { name = '', spec } = request
  const node = scopeOf(name)
  if (node === '') return request

  if ((request.node || spec?.node || node) !== node) {
    refuseField('name', 'has another node than the rest of the request')
  }

  return { ...request, name: localName(name), node, ...(spec && { spec: { ...spec, node } }) }
}

/** What a new snapshot, backup or image is taken of, or what a new floating IP leads to. */
function sourceOf(request: ChangeRequest): { noun: string; id: string } {
  const { virtualMachine, volume } = { ...request.spec, ...request }
  if (virtualMachine) return { noun: 'vm', id: virtualMachine as string }
  if (!volume) refuseField('expected_source_uid', 'applies only to a volume or VM')

  return { noun: 'volume', id: volume as string }
}

/** The first field of a request names the resource that it is about. */
function targetId(
  state: StateView,
  { find }: AnyResource,
  method: ServiceMethods[string],
  request: ChangeRequest,
): string {
  const fields = Object.keys(messagesOf(method).request.fromJSON({}))
  const name = request[fields.find((field) => field !== 'kind')!] as string
  return find?.(state, name, (request.node ?? request.spec?.node ?? '') as string) ?? name
}

/** The request with a whole spec, if it changes the spec at all. */
function plainRequest(
  state: StateView,
  resource: AnyResource,
  id: string,
  { expectedGeneration, expectedUid: _, specPatch, updateMask, ...request }: ChangeRequest,
): ChangeRequest {
  const isPatch = specPatch !== undefined || updateMask !== undefined
  if (!isPatch && !(request.spec && expectedGeneration)) return request

  if (isPatch && request.spec) {
    refuseField('spec', 'replaces the whole spec; with update_mask, send spec_patch instead')
  }

  const record = requireFound(state.table(resource.kind as NamedKind).get(id), resource.noun, id)
  const spec = request.spec ?? applyUpdateMask(resource, record, updateMask ?? [], specPatch)
  if (resource.find && spec.node !== scopeOf(id)) refuseField('spec.node', 'cannot be changed')

  // Nothing may come between this read and the write.
  const version = request.expectedResourceVersion || BigInt(record.meta.resourceVersion)
  return { ...request, spec, expectedResourceVersion: version }
}
