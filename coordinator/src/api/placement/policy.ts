/** Handlers that get and set placement policies. */
import type { PlacementServiceService } from '@keelson/shared/api'
import { int64, placementPolicyCodec, policyScopeCodec, required } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import type { PlacementPolicy, PolicyScope } from '@keelson/shared/model'
import { requireFound } from '../../kinds/index.ts'
import { effectivePolicy } from '../../placement/index.ts'
import { policyId, type StateView } from '../../state/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm } from '../term.ts'

/**
 * GetPolicy and SetPolicy. Reporting the guarantees that SetPolicy breaks is left to the caller.
 */
export function policyHandlers(
  current: CurrentTerm,
): Required<Pick<ServiceHandlers<typeof PlacementServiceService>, 'getPolicy' | 'setPolicy'>> {
  return {
    async getPolicy(request, context) {
      requireReadAccess(context)
      const { pipeline } = current(context)
      const scope = policyScopeCodec.read(request.scope, 'scope')
      const version = int64.read(request.version, 'version')
      const { effective, name } = request
      if (effective && version !== 0) {
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          'effective: cannot be combined with a version other than 0',
        )
      }

      const policy = effective
        ? effectiveOf(pipeline.state, scope, name)
        : versionOf(pipeline.state, scope, name, version)

      await pipeline.settled()
      return { policy: placementPolicyCodec.write(policy) }
    },

    async setPolicy(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      const { admission, pipeline } = term
      const policy = required(placementPolicyCodec).read(request.policy, 'policy')
      const { record } = await pipeline.submit({
        type: 'SetPolicy',
        stamp: admission.stamp(actor),
        policy,
        expectedVersion: int64.read(request.expectedVersion, 'expected_version'),
        dryRun: request.dryRun,
      })

      const id = policyId(policy.scope, policy.name)
      const { versions } = requireFound(
        record('policy', id) ?? pipeline.state.policies.get(id),
        'policy',
        id,
      )

      return { policy: placementPolicyCodec.write(versions.at(-1)!), brokenGuarantees: [] }
    },
  }
}

function effectiveOf(state: StateView, scope: PolicyScope, name: string): PlacementPolicy {
  if (scope === 'StorageClass') requireFound(state.classes.get(name), 'class', name)

  const policy = effectivePolicy(state, {
    storageClass: scope === 'StorageClass' ? name : '',
    tenant: scope === 'Tenant' ? name : '',
  })

  return { ...policy, scope, name }
}

function versionOf(
  state: StateView,
  scope: PolicyScope,
  name: string,
  version: number,
): PlacementPolicy {
  const id = policyId(scope, name)
  const { versions } = requireFound(state.policies.get(id), 'policy', id)
  if (version === 0) return versions.at(-1)!

  const policy = versions.find((one) => one.version === version)
  if (policy) return policy
  throw new KeelsonError(
    'NOT_FOUND',
    `version ${version} of policy ${id} is not stored; available versions: ` +
      `${versions[0]!.version} to ${versions.at(-1)!.version}`,
  )
}
