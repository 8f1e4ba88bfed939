/**
 * Restarts the initial sync of a new DRBD 9 replica that some of its peers refuse.
 *
 * A new replica adopts the bitmap UUID of its first sync source. On the node that skipped the
 * volume's initial sync, that is a random UUID which no other node knows, so the others reject the
 * replica as "unrelated data". That node does know their UUID, so syncing from them first works.
 */
import { isLinked } from '@keelson/shared/model'
import type { ResourceContext } from './context.ts'
import { resetMetadata } from './create-metadata.ts'
import { findPeer, isSyncTarget } from './plan.ts'

/** A refusing peer reconnects with backoff too, which a primary limits to 15 s. */
const SYNC_START_MS = 45_000

/** Discards the partial sync, and reconnects to its source last. */
export async function restartInitialSync(resource: ResourceContext): Promise<void> {
  const { config, context, kernel, signal } = resource
  const { files, tools, watch } = context
  const setup = (...args: (string | number)[]): Promise<string> =>
    tools.setup(args.map(String), { signal })

  const { peers } = config.replication
  const connectedPeers = kernel()?.peers.filter(isLinked) ?? []
  const disconnectedPeers = peers.filter(({ nodeId }) =>
    connectedPeers.every((peer) => peer.nodeId !== nodeId),
  )

  context.warn(`restarting the initial sync of volume ${config.name}, because a peer refuses it`)

  // All peers stay configured, so that the handshake marks every block for each of them.
  for (const { nodeId } of peers) await setup('disconnect', config.name, nodeId, '--force=yes')

  // The sync may have finished since this step was planned.
  if ((await watch.read(config.name))?.device?.disk === 'Inconsistent') {
    await setup('detach', config.minor)
    await resetMetadata(resource)
    await resource.remember({ origin: 'Reset' })
    await tools.adm(files.pathOf(config.name), ['attach', config.name], { signal })
  }

  for (const { nodeId } of disconnectedPeers) await setup('connect', config.name, nodeId)

  const hasStarted = (): boolean =>
    kernel()?.device?.disk === 'UpToDate' ||
    disconnectedPeers.some(({ nodeId }) => isSyncTarget(findPeer(kernel(), nodeId)))

  await watch.until(hasStarted, SYNC_START_MS, signal)
  for (const { nodeId } of connectedPeers) await setup('connect', config.name, nodeId)

  // Until their events arrive, these peers would pass for refusing ones.
  await resource.settle((state) =>
    connectedPeers.every(({ nodeId }) => findPeer(state, nodeId)?.connection !== 'StandAlone'),
  )
}
