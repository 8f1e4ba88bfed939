/**
 * The gRPC handlers of ResourceService, for changes that work alike for every kind, such as labels.
 */
import type { ResourceServiceService } from '@keelson/shared/api'
import { int64 } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext, ServiceHandlers } from '@keelson/shared/grpc'
import type { ObjectMeta } from '@keelson/shared/model'
import { findResource } from '../kinds/index.ts'
import { authorizeMutation } from './mutation.ts'
import { ROLE_LABEL_PREFIXES } from './roles.ts'
import type { CurrentTerm } from './term.ts'

/** ResourceService: what changes in one way for every kind. */
export function labelHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof ResourceServiceService> {
  return {
    async updateLabels({ expectedResourceVersion, ...request }, context) {
      refuseForeign(context, [...Object.keys(request.setLabels), ...request.removeLabels])
      const { submit, term } = authorizeMutation(current, context)
      const { kind } = findResource(request.kind)
      const { outcome, record } = await submit('UpdateLabels', {
        ...request,
        expectedResourceVersion: int64.read(expectedResourceVersion, 'expected_resource_version'),
      })

      const id = outcome.name
      const changed = record(kind, id) ?? term.pipeline.state.table(kind).get(id)
      const { labels, resourceVersion } = (changed as { readonly meta: ObjectMeta }).meta
      return { labels: { ...labels }, resourceVersion: BigInt(resourceVersion) }
    },
  }
}

/** PERMISSION_DENIED for a label that is not the role's to change. */
function refuseForeign({ identity }: CallContext, keys: readonly string[]): void {
  if (identity.kind !== 'user') return

  const { name, role } = identity
  const own = ROLE_LABEL_PREFIXES[role] ?? ''
  const key = keys.find((one) => !one.startsWith(own))
  if (key === undefined) return
  throw new KeelsonError(
    'PERMISSION_DENIED',
    `${role} "${name}" may not change label "${key}": only labels under ${own} are allowed`,
  )
}
