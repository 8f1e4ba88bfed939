/**
 * Promotes a node that may reach a member only through another. After 9.3.3, DRBD suspends such
 * a primary until that member is outdated, and then fails to end the suspension.
 */
import { isLinked } from '@keelson/shared/model'
import type { ResourceContext } from './context.ts'
import { noDataPolicyOf } from './render.ts'

/** Runs `promote` without the policy that suspends. A promotion outdates such members itself. */
export async function withoutHoldForFarMembers(
  resource: ResourceContext,
  promote: () => Promise<unknown>,
): Promise<void> {
  const { config, context } = resource
  if (!mayHaveFarMember(resource)) return void (await promote())

  const setPolicy = (policy: string): Promise<string> =>
    context.tools.setup(['resource-options', config.name, `--on-no-data-accessible=${policy}`])

  // If the agent dies in this step, the missing hash makes it restore the policy when it restarts.
  const { configHash } = resource.record()
  await resource.remember({ configHash: '' })
  await setPolicy('io-error')

  try {
    await promote()
  } finally {
    await setPolicy(noDataPolicyOf(config))
    await resource.remember({ configHash })
  }
}

/** A new client may also be promoted beside a former one, which its configuration lacks. */
function mayHaveFarMember({ config, context, kernel }: ResourceContext): boolean {
  const peers = kernel()?.peers ?? []
  if (context.profile.kind !== 'Full' || !peers.some(isLinked)) return false

  return config.disk === undefined || !peers.every(isLinked)
}
