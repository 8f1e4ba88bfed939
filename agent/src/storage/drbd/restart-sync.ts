/**
 * Syncs a replica from empty metadata, because its peers refuse it as "unrelated data".
 *
 * On DRBD 9, a new replica adopts the bitmap UUID of its first sync source. On the node that
 * skipped the initial sync, that is a random UUID which no other node knows, so the others reject
 * the replica. That node does know their UUID, so syncing from them first works.
 */
import { isLinked } from '@keelson/shared/model'
import { drbdadm, type ResourceContext } from './context.ts'
import { resetMetadata } from './create-metadata.ts'
import { findPeer, isSyncTarget } from './plan.ts'

/** A refusing peer reconnects with backoff too, which a primary limits to 15 s. */
const SYNC_START_MS = 45_000

/**
 * Restarts the initial sync of a new replica from empty metadata.
 *
 * The replica adopted a data UUID from its sync source. Peers that do not know this UUID refuse the
 * connection as "unrelated data". After the reset, the replica therefore syncs from those refusing
 * (disconnected) peers first, and only then reconnects to the peers that had accepted it.
 */
export async function restartInitialSync(resource: ResourceContext): Promise<void> {
  const { config, context, kernel, signal } = resource
  const { files, tools, watch } = context
  const drbdsetup = (...args: (string | number)[]): Promise<string> =>
    tools.setup(args.map(String), { signal })

  const { peers } = config.replication
  const connectedPeers = kernel()?.peers.filter(isLinked) ?? []
  const disconnectedPeers = peers.filter(({ nodeId }) =>
    connectedPeers.every((peer) => peer.nodeId !== nodeId),
  )

  context.warn(`restarting the initial sync of volume ${config.name}, because a peer refuses it`)

  // Disconnect the peers but keep them configured, so that the next handshake marks every block as
  // out of sync for each of them.
  for (const { nodeId } of peers) await drbdsetup('disconnect', config.name, nodeId, '--force=yes')

  // Reset only a disk that is still Inconsistent: the sync may have finished since the planning.
  if ((await watch.read(config.name))?.device?.disk === 'Inconsistent') {
    await drbdsetup('detach', config.minor)
    await resetMetadata(resource)
    await resource.remember({ origin: 'Reset' })
    await tools.adm(files.pathOf(config.name), ['attach', config.name], { signal })
  }

  for (const { nodeId } of disconnectedPeers) await drbdsetup('connect', config.name, nodeId)

  // An UpToDate disk means that the sync has not only started, but already finished.
  const hasSyncStarted = (): boolean =>
    kernel()?.device?.disk === 'UpToDate' ||
    disconnectedPeers.some(({ nodeId }) => isSyncTarget(findPeer(kernel(), nodeId)))

  await watch.until(hasSyncStarted, SYNC_START_MS, signal)
  for (const { nodeId } of connectedPeers) await drbdsetup('connect', config.name, nodeId)

  // Wait for the connect events, or the planner would see StandAlone and assume another refusal.
  await resource.settle((state) =>
    connectedPeers.every(({ nodeId }) => findPeer(state, nodeId)?.connection !== 'StandAlone'),
  )
}

/** Resets a replica on DRBD 8.4. The planner then connects it, and DRBD copies every block. */
export async function resetUnrelatedData(resource: ResourceContext): Promise<void> {
  const { config, context, signal } = resource
  context.warn(`resyncing all of volume ${config.name}, because its peer does not know this data`)

  await context.tools.setup(['detach', String(config.minor)], { signal })
  await resetMetadata(resource)
  await resource.remember({ discardOffers: 0 })

  await drbdadm(resource, 'attach')
  await resource.settle((kernel) => kernel?.device?.disk === 'Inconsistent')
}
