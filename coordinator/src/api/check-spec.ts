/**
 * The CheckSpec handler: normalizes a spec, so that clients can compare a manifest with a stored
 * resource without knowing its defaults.
 */
import type { CheckSpecRequest, CheckSpecResponse } from '@keelson/shared/api'
import type { Codec } from '@keelson/shared/codec'
import { contractOf } from '@keelson/shared/contract'
import { expandEnumNames, findFieldProblem, typeOf } from '@keelson/shared/fields'
import type { UnaryHandler } from '@keelson/shared/grpc'
import type { ObjectMeta } from '@keelson/shared/model'
import { canonicalSpec, findResource, refuseField, requireFound } from '../kinds/index.ts'
import { requireReadAccess } from './authorization.ts'
import { presentMessage, resolveCaller, resolveSpec } from './names/index.ts'
import { checkSpecLimits } from './request-limits.ts'
import type { CurrentTerm } from './term.ts'

interface Stored {
  readonly meta: ObjectMeta
  readonly spec: object
}

export function checkSpecHandler(
  current: CurrentTerm,
): UnaryHandler<CheckSpecRequest, CheckSpecResponse> {
  return async ({ kind, name, spec = {} }, context) => {
    requireReadAccess(context)
    const { pipeline, whole = pipeline.state } = current(context)
    const resource = findResource(kind)
    const stored = requireFound(pipeline.state.table(resource.kind).get(name), kind, name) as Stored
    checkSpecLimits(resource, stored, spec)

    const type = `keelson.v1.${resource.message}`
    const problem = findFieldProblem(type, { spec })
    if (problem !== undefined) refuseField('spec', problem)
    if (resource.kind === 'hardwareProfile') return { spec }

    const { message } = contractOf(resource.message)
    const codec = resource.codec as Codec<object, Stored>
    const caller = resolveCaller(whole, context)
    const scope = { caller, home: stored.meta.tenant ?? '', isClusterWide: false, known: new Map() }
    const written = message.fromJSON(expandEnumNames(type, { spec }))
    const asked = resolveSpec(scope, { kind: resource.kind, id: name }, typeOf(type), {
      ...written,
    })

    const record = codec.read({ ...codec.write(stored), spec: asked.spec }, kind)
    const canonical = canonicalSpec(whole, resource, stored.meta.name, record.spec)
    const result = codec.write({ ...stored, spec: canonical })
    const json = message.toJSON(
      presentMessage(caller, typeOf(type), { ...result }),
    ) as CheckSpecResponse

    return { spec: json.spec }
  }
}
