/**
 * Starts, pauses or resumes resync and starts online verify, for each DRBD 9 peer separately.
 * `drbdadm` stops at the first peer that is already in the requested state, so these steps address
 * only the peers that need the change.
 */
import { errorChain } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { configureResource } from './configure.ts'
import type { ResourceContext } from './context.ts'
import type { KernelPeer } from './kernel/index.ts'
import { isPaused, peersToPauseOrResume } from './paused-peers.ts'
import { findPeer, isVerifying, peersToVerify } from './plan.ts'
import { afterResend, findResend } from './skipped-writes.ts'

const VOLUME_NUMBER = '0'
/** DRBD requests resync data every 100 ms, so this leaves time for several requests. */
const PLAIN_RESYNC_MS = 500
/** DRBD's lowest rate, because a resync without discards allocates space in a thin pool. */
const SLOWEST_RESYNC = ['--c-max-rate=250k', '--resync-rate=250k']

/** Pauses or resumes resync with the peers that need it. */
export async function setSyncPaused(
  resource: ResourceContext,
  action: 'pause' | 'resume',
): Promise<void> {
  const { config, context, kernel } = resource
  const source = kernel()?.peers.find(({ replication }) => replication === 'SyncTarget')
  const isDrbd9 = context.profile.kind === 'Full'

  // The target of a thin resync collects discards, and blocks writes to their range. If it paused
  // without submitting them, those writes would wait for the resume.
  const mustSubmitDiscards = action === 'pause' && source && config.discardsZeros && isDrbd9

  try {
    if (mustSubmitDiscards) await submitDiscards(resource, source)

    // Pause the source last, or DRBD would switch to another peer that is not paused yet.
    const isSource = (peer: KernelPeer): number => Number(peer.nodeId === source?.nodeId)
    const peers = peersToPauseOrResume(config, kernel(), action)
    for (const peer of peers.toSorted((a, b) => isSource(a) - isSource(b))) {
      await runForPeer(resource, `${action}-sync`, peer)
    }
  } finally {
    // Restores the options that `submitDiscards` has changed.
    if (mustSubmitDiscards) await configureResource(resource)
  }

  await resource.settle((state) => peersToPauseOrResume(config, state, action).length === 0)
}

/** Pauses the resync with a peer, or resumes a paused one, whatever the desired state says. */
export async function toggleSyncPause(resource: ResourceContext, peer: KernelPeer): Promise<void> {
  await runForPeer(resource, isPaused(peer) ? 'resume-sync' : 'pause-sync', peer)

  await resource.settle((state) => {
    const current = findPeer(state, peer.nodeId)
    return current === undefined || isPaused(current) !== isPaused(peer)
  })
}

/**
 * A thin resync on DRBD 9 collects up to 128 MiB of adjacent discards, and blocks the volume's
 * writes to that range until it submits them. A pause does not submit them, but plain data does.
 * So this continues the resync for a moment without discards.
 */
async function submitDiscards(resource: ResourceContext, source: KernelPeer): Promise<void> {
  const { config, context, signal } = resource
  const { clock, tools } = context

  // If the agent dies in this step, the missing hash makes it restore the options when it restarts.
  await resource.remember({ configHash: '' })

  const peerDevice = peerDeviceOf(config.name, source.nodeId)
  await tools.setup(['peer-device-options', ...peerDevice, ...SLOWEST_RESYNC], { signal })

  const noDiscards = '--rs-discard-granularity=0'
  await tools.setup(['disk-options', String(config.minor), noDiscards], { signal })
  await sleep(clock, PLAIN_RESYNC_MS, signal)
}

/** Resyncs a peer that may lack writes. Returns whether the resync has started. */
export async function resendSkippedWrites(resource: ResourceContext): Promise<boolean> {
  const { config, context, kernel, record, signal } = resource

  // Each peer that resyncs or shuts down is Outdated for a moment.
  await resource.settle((state) => findResend(record(), state)?.peer.disk !== 'Outdated')

  const resend = findResend(record(), kernel())
  if (resend === undefined) return true

  const { isFull, peer } = resend
  const blocks = isFull ? 'all blocks' : 'the skipped writes'
  context.warn(`resending ${blocks} of volume ${config.name} to ${peer.name}`)

  const onlyMarkedBlocks = isFull ? [] : ['--reset-bitmap=no']
  const command = ['invalidate-remote', ...peerDeviceOf(config.name, peer.nodeId)]
  try {
    await context.tools.setup([...command, ...onlyMarkedBlocks], { signal })
  } catch (error) {
    // The peer may just have failed. That is no fault of this replica, which has the good data.
    context.warn(`cannot resync ${peer.name}: ${errorChain(error)}`)
    return false
  }

  const hasStarted = await resource.settle(
    (state) => findResend(record(), state)?.peer.nodeId !== peer.nodeId,
  )

  await resource.remember(afterResend(record(), resend))
  return hasStarted
}

/**
 * Starts an online verify with each peer for which this node is the initiator, and records the
 * request's token so that it runs only once. Always returns true: the step needs no backoff.
 */
export async function startOnlineVerify(resource: ResourceContext): Promise<boolean> {
  const { config, context, kernel } = resource
  for (const peer of peersToVerify(config, context.profile, kernel())) {
    if (peer === undefined || isVerifying(peer)) continue

    await runForPeer(resource, 'verify', peer)

    // Until its event arrives, a verify that has just started looks like one that has finished.
    await resource.settle(
      (state) =>
        !!state?.peers.some((current) => current.nodeId === peer.nodeId && isVerifying(current)),
    )
  }

  await resource.remember({ verifyToken: config.replication.verifyToken })
  return true
}

/**
 * Runs a DRBD command for one peer: by node ID on DRBD 9 (`Full`), and for the whole resource on
 * DRBD 8.4, which has a single peer.
 */
async function runForPeer(
  { config, context, signal }: ResourceContext,
  command: string,
  { nodeId }: KernelPeer,
): Promise<void> {
  const { files, profile, tools } = context
  if (profile.kind === 'Full') {
    await tools.setup([command, ...peerDeviceOf(config.name, nodeId)], { signal })
  } else {
    await tools.adm(files.pathOf(config.name), [command, config.name], { signal })
  }
}

/** The arguments by which `drbdsetup` of DRBD 9 addresses a resource's volume on one peer. */
function peerDeviceOf(resource: string, nodeId: number): readonly string[] {
  return [resource, String(nodeId), VOLUME_NUMBER]
}
