/** Stores a new version of a placement policy. */
import { KeelsonError } from '@keelson/shared/errors'
import { canonicalJson } from '@keelson/shared/hardware'
import type { PlacementPolicy } from '@keelson/shared/model'
import { checkPolicy } from '../../../placement/index.ts'
import { createDraft, KEPT_POLICIES, policyId, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'
import { checkOwner } from '../tenant/tenant.ts'

/**
 * Stores a policy as the next version for its scope. An unchanged policy writes nothing. Raises
 * ABORTED if the newest version is not `expectedVersion`, INVALID_ARGUMENT for an invalid policy,
 * and NOT_FOUND for an unknown storage class or tenant.
 */
export function decideSetPolicy(state: StateView, command: CommandOf<'SetPolicy'>): Decision {
  const { expectedVersion, policy, stamp } = command
  checkPolicy(policy)

  if (policy.scope === 'StorageClass') {
    requireFound(state.classes.get(policy.name), 'class', policy.name)
  }

  const id = policyId(policy.scope, policy.name)
  const versions = state.policies.get(id)?.versions ?? []
  const newest = versions.at(-1)

  // An earlier release may have stored a policy without its tenant, which can still be changed.
  if (policy.scope === 'Tenant' && !newest) checkOwner(state, policy.name)

  const version = newest?.version ?? 0
  if (expectedVersion !== version) {
    throw new KeelsonError(
      'ABORTED',
      `the policy of ${id} has version ${version}, not ${expectedVersion}`,
      { details: ['read the policy again and retry with its current version'] },
    )
  }

  const draft = createDraft(state, stamp)
  const next: PlacementPolicy = { ...policy, version: version + 1, updatedAt: stamp.now }
  if (newest && contentOf(newest) === contentOf(next)) return draft.decision({ name: id })

  draft.put('policy', id, { versions: [...versions, next].slice(-KEPT_POLICIES) })
  draft.event('Normal', 'PolicySet', `policy/${id}`, `version ${next.version}`)
  return draft.decision({ name: id })
}

/** The policy as canonical JSON without its version and timestamp, for comparison. */
function contentOf({ updatedAt: _, version: __, ...content }: PlacementPolicy): string {
  return canonicalJson(content)
}
