/**
 * Promotes a DRBD resource for the agent's own purposes. Meanwhile its record says `isPreparing`,
 * which keeps the device from its users, and makes a restarted agent demote it.
 */

import { drbdadm, type ResourceContext } from './context.ts'
import { withoutHoldForFarMembers } from './far-members.ts'
import { failIo } from './force-demotion.ts'
import { rethrowWithHolders } from './in-use.ts'
import { isIsolatedPrimary } from './plan-role.ts'
import { copiesOf, QUORUM_OFF, quorumSettingOf } from './quorum-setting.ts'
import { setQuorum } from './set-quorum.ts'

/** The rewrite hangs if quorum is lost meanwhile, and the next quorum setting waits behind it. */
const REWRITE_TIMEOUT_MS = 15_000

/**
 * Runs `action` as Primary, and demotes the resource again. Quorum is off meanwhile, because too
 * few disks may be UpToDate. That is safe only because nothing writes to the device.
 */
export async function asTemporaryPrimary(
  resource: ResourceContext,
  flags: readonly string[],
  action?: () => Promise<unknown>,
): Promise<void> {
  await resource.remember({ isPreparing: true })

  try {
    if (copiesOf(resource.record().quorum) > 0) await setQuorum(resource, QUORUM_OFF)

    await makePrimary(resource, flags)
    await action?.()
  } finally {
    await endPreparation(resource)
  }
}

/**
 * Promotes the resource, and rewrites its first block before anyone else may use it. DRBD 9 begins
 * a data generation only at the first write that a peer misses. If a former primary returned before
 * that, it would count as in sync, and keep its unacknowledged writes on its disk alone.
 */
export async function promoteInNewGeneration(
  resource: ResourceContext,
  flags: readonly string[],
): Promise<void> {
  const { config, context, signal } = resource
  const device = `/dev/drbd${config.minor}`
  const firstBlock = ['bs=4096', 'count=1', 'iflag=direct', 'oflag=direct', 'conv=notrunc']
  const args = [`if=${device}`, `of=${device}`, ...firstBlock]
  await resource.remember({ isPreparing: true })

  try {
    await makePrimary(resource, flags)
    await context.runner.run({ file: 'dd', args, timeoutMs: REWRITE_TIMEOUT_MS, signal })
  } catch (error) {
    await endPreparation(resource)
    throw error
  }

  await resource.remember({ isPreparing: false })
}

/** Runs `drbdadm primary`, and waits briefly for its event. */
export async function makePrimary(
  resource: ResourceContext,
  flags: readonly string[],
): Promise<void> {
  await withoutHoldForFarMembers(resource, () =>
    drbdadm(resource, 'primary', ...flags).catch((error) =>
      rethrowWithHolders(resource.config, error),
    ),
  )

  await resource.settle((kernel) => kernel?.role === 'Primary')
}

/** Undoes a promotion that no user has seen, and restores the desired quorum setting. */
export async function endPreparation(resource: ResourceContext): Promise<void> {
  const { config, context, signal } = resource
  const kernel = resource.kernel() && (await context.watch.read(config.name))

  if (kernel?.role === 'Primary') {
    const holdsWrite = context.profile.canForceSecondary && isIsolatedPrimary(kernel)
    if (holdsWrite) await failIo(context, config, signal)
    else await drbdadm(resource, 'secondary')

    await resource.settle((state) => state?.role === 'Secondary')
  }

  const setting = quorumSettingOf(config.replication, context.profile)
  if (kernel && resource.record().quorum !== setting) await setQuorum(resource, setting)

  await resource.remember({ isPreparing: false })
}
