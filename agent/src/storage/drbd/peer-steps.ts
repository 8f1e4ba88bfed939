/**
 * Pauses or resumes resync and starts online verify, for each DRBD 9 peer separately. `drbdadm`
 * stops at the first peer that is already in the requested state, so these steps address only the
 * peers that need the change.
 */
import type { ResourceContext } from './context.ts'
import type { KernelPeer } from './kernel/index.ts'
import { isSyncPaused, isVerifying, peersToVerify } from './plan.ts'

/** Pauses or resumes resync with every peer. */
export async function setSyncPaused(resource: ResourceContext, paused: boolean): Promise<void> {
  const needsChange = (peer: KernelPeer): boolean =>
    peer.connection !== 'StandAlone' && isSyncPaused(peer) !== paused

  for (const peer of resource.kernel()?.peers.filter(needsChange) ?? []) {
    await runForPeer(resource, paused ? 'pause-sync' : 'resume-sync', peer)
  }

  await resource.settle((kernel) => !kernel?.peers.some(needsChange))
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
    const volumeNumber = '0'
    await tools.setup([command, config.name, String(nodeId), volumeNumber], { signal })
  } else {
    await tools.adm(files.pathOf(config.name), [command, config.name], { signal })
  }
}
