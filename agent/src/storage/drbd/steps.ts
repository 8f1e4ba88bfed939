/** Performs each step that the DRBD planner can choose. */

import { KeelsonError } from '@keelson/shared/errors'
import { isLinked } from '@keelson/shared/model'
import { ensureDeviceLink } from '../pools/index.ts'
import { configForAttach } from './absent-peers.ts'
import { adjustResource } from './adjust.ts'
import { configureResource, takeDown } from './configure.ts'
import { drbdadm, type ResourceContext, stepRetryKey } from './context.ts'
import { makeMetadata } from './create-metadata.ts'
import { failIo, renewLostConnections } from './force-demotion.ts'
import { clearLeftoverMarks, confirmFirstSync, isUnwritten, resolveDispute } from './handshake.ts'
import { findPeerToReconnect, quorumSettingNow } from './held-writes.ts'
import { requireClosed, rethrowWithHolders } from './in-use.ts'
import { requestGeneration } from './lost-generation.ts'
import { resendSkippedWrites, setSyncPaused, startOnlineVerify } from './peer-steps.ts'
import {
  canAutoResolveSplitBrain,
  findRecordUpdates,
  type ResourcePlanInput,
  type StepName,
} from './plan.ts'
import {
  acceptsOutdatedData,
  needsForcedDemotion,
  needsNewGeneration,
  overridesQuorum,
} from './plan-role.ts'
import { checkPort } from './port.ts'
import {
  asTemporaryPrimary,
  endPreparation,
  makePrimary,
  promoteInNewGeneration,
} from './preparation.ts'
import { copiesOf } from './quorum-setting.ts'
import { resetUnrelatedData, restartInitialSync } from './restart-sync.ts'
import { endResumeHold, holdResume } from './resume-hold-steps.ts'
import { longestBackoffMs } from './retries.ts'
import { setQuorum } from './set-quorum.ts'
import { awaitsSyncSource } from './sync-source.ts'
import { discardOffersAfterNext } from './unrelated-data.ts'

/** Longer than a peer takes to check a resync, and to start resending skipped writes. */
const RESEND_WAIT_MS = 10_000

/** Runs one step. Resolves when the kernel shows its effect, or when it depends on a peer. */
export type Step = (resource: ResourceContext) => Promise<void>

/** Every step by name. */
export const STEPS: Readonly<Record<StepName, Step>> = {
  takeDown,
  endPreparation,
  setQuorum: applyQuorum,
  async requestGeneration(resource) {
    await requestGeneration(resource, () => findPeerToReconnect(planInputOf(resource)))
    await applyQuorum(resource)
  },
  renewConnections: renewLostConnections,
  holdResume,
  endResumeHold,
  makeMetadata,
  configure: configureResource,
  attach: (resource) => withBackoff(resource, 'attach', () => attach(resource)),
  detach,
  remember: (resource) => resource.remember(findRecordUpdates(planInputOf(resource)) ?? {}),
  demote,
  // These two back off separately, so that a long-open device cannot prolong dual-primary mode.
  tryDemote: (resource) => withBackoff(resource, 'tryDemote', () => demoteIfClosed(resource)),
  yield: (resource) => withBackoff(resource, 'yield', () => demoteIfClosed(resource)),
  discard: (resource) => withBackoff(resource, 'discard', () => discard(resource)),
  async disconnect(resource) {
    await drbdadm(resource, 'disconnect')
    await resource.settle((kernel) => isStandAlone(kernel))
  },
  connect: (resource) => withBackoff(resource, 'connect', () => connect(resource)),
  restartSync: (resource) =>
    withBackoff(resource, 'restartSync', async () => {
      await restartInitialSync(resource)

      // Back off, in case the peers refuse for another reason.
      return false
    }),
  resetUnrelated: resetUnrelatedData,
  firstSync,
  confirmFirstSync,
  resolveDispute: (resource) =>
    withBackoff(resource, 'resolveDispute', () => resolveDispute(resource)),
  clearOutdated: (resource) =>
    withBackoff(resource, 'clearOutdated', () => clearOutdated(resource)),
  resize: (resource) => withBackoff(resource, 'resize', () => resize(resource)),
  promote: (resource) => withBackoff(resource, 'promote', () => promote(resource)),
  resend: (resource) => withBackoff(resource, 'resend', () => resendSkippedWrites(resource)),
  pauseSync: (resource) => setSyncPaused(resource, 'pause'),
  resumeSync: (resource) => setSyncPaused(resource, 'resume'),
  clearMarks: (resource) => withBackoff(resource, 'clearMarks', () => clearLeftoverMarks(resource)),
  verify: (resource) => withBackoff(resource, 'verify', () => startOnlineVerify(resource)),
}

type Kernel = ReturnType<ResourceContext['kernel']>

/** Whether the resource is up, and has no peer that is connected or trying to connect. */
const isStandAlone = (kernel: Kernel) =>
  !!kernel?.peers.every((peer) => peer.connection === 'StandAlone')

/**
 * Runs a step's `action`, which returns whether it had its effect. If it returns false, the step
 * goes into backoff, and the planner skips it until that ends.
 */
async function withBackoff(
  resource: ResourceContext,
  step: StepName,
  action: () => Promise<boolean>,
): Promise<void> {
  const { attempts } = resource.context
  const key = stepRetryKey(resource.config.uid, step)

  // Start the backoff in advance, and cancel it below unless the action turns out ineffective.
  attempts.recordAttempt(key, longestBackoffMs(resource.config, step))

  // A step that throws must stay planned: the caller retries errors itself, and would stop
  // reporting the error if the planner skipped the step.
  const hadEffect = await action().catch((error) => {
    attempts.forget(key)
    throw error
  })
  if (hadEffect) attempts.forget(key)
}

function applyQuorum(resource: ResourceContext): Promise<void> {
  return setQuorum(resource, quorumSettingNow(planInputOf(resource)))
}

/** Reattaches a detached disk by reapplying the configuration. Returns whether that worked. */
async function attach(resource: ResourceContext): Promise<boolean> {
  await awaitSkippedWrites(resource)

  const config = configForAttach(resource.config, resource.kernel())
  await configureResource({ ...resource, config }, { isAttachStep: true })

  const isAttached = await resource.settle((kernel) => kernel?.device?.disk !== 'Diskless')

  // Keep the backoff of an incomplete disk. A source that does not know of the disk yet drops the
  // connection, and the disk is then detached again.
  return isAttached && !resource.record().lacksOwnData
}

/**
 * Waits before a diskless primary attaches its incomplete disk. A peer that has just resynced may
 * lack writes that DRBD skipped, and its source needs time to resend them (`skipped-writes.ts`).
 * The primary's resync could otherwise copy that peer's old blocks, and clear the out-of-sync marks
 * by which the source finds them.
 */
async function awaitSkippedWrites({
  context,
  kernel,
  record,
  signal,
}: ResourceContext): Promise<void> {
  if (!record().lacksOwnData) return

  // Once a resend starts, its target is behind, and `awaitsSyncSource` keeps the disk detached.
  const isOver = (): boolean => kernel()?.role !== 'Primary' || awaitsSyncSource(record(), kernel())
  await context.watch.until(isOver, RESEND_WAIT_MS, signal)
}

/** Detaches a primary's Inconsistent disk. A first sync then starts over; any other resumes. */
async function detach(resource: ResourceContext): Promise<void> {
  const { config, context, signal } = resource
  context.warn(`detaching the disk of volume ${config.name} until it can resync safely`)
  await context.tools.setup(['detach', String(config.minor)], { signal })

  await resource.remember({ lacksOwnData: true })
  await resource.settle((kernel) => kernel?.device?.disk === 'Diskless')
}

/**
 * Makes this node Secondary. Normally throws an `in-use` error if the device is open. A forced
 * demotion, as of a primary without quorum, works on an open device and fails its pending I/O.
 */
async function demote(resource: ResourceContext): Promise<void> {
  const { config, context, signal } = resource
  const isForced = needsForcedDemotion(planInputOf(resource))
  if (isForced) {
    context.warn(`forcing volume ${config.name} to Secondary: its pending I/O will fail`)
    await failIo(context, config, signal)
  }

  // DRBD 8.4 stays Primary until its user has closed the failing device.
  if (!isForced || context.profile.kind !== 'Full') {
    await requireClosed(context, config)
    await drbdadm(resource, 'secondary').catch((error) => rethrowWithHolders(config, error))
  }

  await resource.settle((kernel) => kernel?.role === 'Secondary')
  if (isForced && context.profile.kind === 'Full') await renewLostConnections(resource)
}

/** Demotes this node and returns true, or returns false and stays Primary if the device is open. */
async function demoteIfClosed(resource: ResourceContext): Promise<boolean> {
  try {
    await demote(resource)
    return true
  } catch (error) {
    if (error instanceof KeelsonError && error.reason === 'in-use') return false
    throw error
  }
}

/**
 * Makes this node Primary, with `--force` if an administrator has accepted outdated data or missing
 * quorum. Returns whether the kernel reports the new role in time.
 */
async function promote(resource: ResourceContext): Promise<boolean> {
  const input = planInputOf(resource)
  const force = acceptsOutdatedData(input) || overridesQuorum(input) ? ['--force'] : []
  await linkDevice(resource)

  if (needsNewGeneration(input)) await promoteInNewGeneration(resource, force)
  else await makePrimary(resource, force)

  return resource.kernel()?.role === 'Primary'
}

/** Points the volume's stable path to the DRBD device. */
async function linkDevice({ context, config }: ResourceContext): Promise<void> {
  await ensureDeviceLink(context.deviceDirectory, config, `/dev/drbd${config.minor}`)
}

/** Restores the resource's dropped connections. Returns whether the peers connected in time. */
async function connect(resource: ResourceContext): Promise<boolean> {
  const { config, context, kernel, record } = resource
  // A StandAlone resource does not listen, so another program may have taken its port.
  if (isStandAlone(kernel())) await checkPort(config)

  // Two primaries that lost their connection are in split brain even if one wrote nothing. If that
  // is this node, it can discard its side without losing data.
  const canAutoResolve = canAutoResolveSplitBrain({ config, kernel: kernel(), record: record() })
  if (canAutoResolve && (await isUnwritten(resource))) return discard(resource)

  // `adjust` restores the missing connections, and leaves the others alone.
  await adjustResource(context, config.name, resource.signal)

  // If the peer refuses again, the connection drops moments after it is established.
  return resource.settle((kernel) => !!kernel?.peers.length && kernel.peers.every(isLinked))
}

/**
 * Resolves a split brain by reconnecting with `--discard-my-data`, which gives up this node's
 * writes since the split. Returns whether replication with a peer has started.
 */
async function discard(resource: ResourceContext): Promise<boolean> {
  const { config, kernel } = resource
  if (kernel()?.role === 'Primary') {
    const problem = `volume ${config.name} is in use on this node, so its changes cannot be discarded`
    throw new KeelsonError('FAILED_PRECONDITION', problem, { reason: 'in-use' })
  }

  const discardOffers = discardOffersAfterNext(planInputOf(resource))
  if (!isStandAlone(kernel())) {
    await drbdadm(resource, 'disconnect')
    await resource.settle(isStandAlone)
  }

  await drbdadm(resource, 'connect', '--discard-my-data')
  await resource.remember({ discardOffers })

  return resource.settle((state) => !!state?.peers.some((peer) => peer.replication !== 'Off'))
}

/**
 * Makes the disk of a new volume UpToDate. If requested and safe, skips the initial sync by
 * declaring all replicas identical. Otherwise, or if there is no other replica, a forced promotion
 * declares this node's data current, which makes it the sync source.
 */
async function firstSync(resource: ResourceContext): Promise<void> {
  const { context, config, signal } = resource
  const { firstSync: mode, primary: shouldBePrimary, peers } = config.replication
  const isOnlyReplica = !peers.some((peer) => peer.role === 'Diskful')
  if (mode === 'Skip' && context.profile.canSkipFirstSync && !isOnlyReplica) {
    // On DRBD 8.4, the peers may disagree on their disk states after a skip, until they reconnect.
    if (context.profile.kind !== 'Full') await resource.remember({ needsHandshake: true })

    const args = ['new-current-uuid', '--clear-bitmap', String(config.minor)]
    await context.tools.setup(args, { signal })
  } else if (shouldBePrimary && copiesOf(resource.record().quorum) === 0) {
    await drbdadm(resource, 'primary', '--force')
  } else {
    await asTemporaryPrimary(resource, ['--force'])
  }

  await resource.settle((kernel) => kernel?.device?.disk === 'UpToDate')
}

/**
 * Marks Outdated data as UpToDate, which DRBD does only in a forced promotion. The peers follow
 * without copying data. Returns whether the kernel reports the new state in time.
 */
async function clearOutdated(resource: ResourceContext): Promise<boolean> {
  // A process that kept the device open through a forced demotion must not get to write again.
  await requireClosed(resource.context, resource.config)

  await asTemporaryPrimary(resource, ['--force'])
  return resource.settle(
    (kernel) => kernel?.role === 'Secondary' && kernel.device?.disk === 'UpToDate',
  )
}

/**
 * Grows the DRBD device to its desired size, and returns whether it has reached that size. DRBD
 * needs a primary for this; if there is none, the diskful node with the lowest ID is promoted
 * briefly.
 */
async function resize(resource: ResourceContext): Promise<boolean> {
  const { context, config, kernel, signal } = resource
  const roles = [kernel()?.role, ...(kernel()?.peers ?? []).map((peer) => peer.role)]
  const needsTemporaryPrimary = !roles.includes('Primary')
  const diskfulPeers = config.replication.peers.filter(({ role }) => role === 'Diskful')
  const lowestNodeId = Math.min(config.nodeId, ...diskfulPeers.map(({ nodeId }) => nodeId))

  // Leave the resize to the node with the lowest ID, so that only one node promotes itself.
  if (needsTemporaryPrimary && lowestNodeId !== config.nodeId) return false

  // DRBD 8.4 keeps the size last agreed with a peer, even if that peer is gone, unless it gets
  // `--assume-peer-has-space`.
  const size = `--size=${config.sizeBytes / 1024}k`
  const isSoleDrbd84Replica = diskfulPeers.length === 0 && context.profile.kind !== 'Full'
  const flags = isSoleDrbd84Replica ? [size, '--assume-peer-has-space'] : [size]
  const grow = (): Promise<string> =>
    context.tools.setup(['resize', String(config.minor), ...flags], { signal })

  if (needsTemporaryPrimary) await asTemporaryPrimary(resource, [], grow)
  else await grow()

  // The size is one of the polled counters, so read it now instead of waiting for an event.
  await context.watch.refresh()
  return resource.settle((state) => (state?.device?.sizeBytes ?? 0) >= config.sizeBytes)
}

/**
 * Converts a running step's context into the planner's input, so that the step can call planner
 * checks such as `needsForcedDemotion`. Those checks ignore `configHash`, `twoPrimaries` and
 * `isDue`, so these three have dummy values.
 */
function planInputOf({ context, config, record, kernel }: ResourceContext): ResourcePlanInput {
  return {
    config,
    profile: context.profile,
    configHash: record().configHash,
    twoPrimaries: false,
    record: record(),
    kernel: kernel(),
    isDue: () => true,
  }
}
