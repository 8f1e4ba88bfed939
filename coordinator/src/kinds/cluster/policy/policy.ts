/** Stores a new version of a placement policy. */
import { KeelsonError } from '@keelson/shared/errors'
import { canonicalJson } from '@keelson/shared/hardware'
import type { PlacementPolicy } from '@keelson/shared/model'
import { checkPolicy } from '../../../placement/index.ts'
import { createDraft, KEPT_POLICIES, policyId, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'

/**
 * Puts a policy as the next version of its scope; setting what holds already changes nothing.
 * ABORTED if the newest version is not the one expected, INVALID_ARGUMENT for a policy that makes
 * no sense, NOT_FOUND for a class that does not exist.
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

/** What a policy says, without which version of it says so. */
function contentOf({ updatedAt: _, version: __, ...content }: PlacementPolicy): string {
  return canonicalJson(content)
}
