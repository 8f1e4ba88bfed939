/**
 * Repeats DRBD's handshake, so that the peers compare their states again.
 *
 * DRBD 8.4 sends its state once more after each handshake. If the initial sync is skipped while
 * that message is under way, its receiver considers the sender Inconsistent from then on. The
 * message can arrive even after a promotion, and only closing the connection rules it out.
 */
import { isLinked } from '@keelson/shared/model'
import { awaitPeers } from './configure.ts'
import type { DrbdContext, ResourceContext } from './context.ts'
import { disconnectPeers } from './disconnect.ts'
import { findDisputedPeer, hasLeftoverMarks } from './kernel/index.ts'

/**
 * Reconnects to the peer after a skipped initial sync, and records that this is done. On DRBD 8.4,
 * a late state message on the old connection could otherwise mark an UpToDate peer as Inconsistent.
 */
export async function confirmFirstSync(resource: ResourceContext): Promise<void> {
  const [peer] = resource.kernel()?.peers.filter(isLinked) ?? []

  // Without a connected peer, the old connection is already closed, which is all that is needed.
  if (peer) await repeatHandshake(resource, peer.nodeId)

  await resource.remember({ needsHandshake: false })
}

/**
 * Handles a disputed peer: one that is connected and Inconsistent, but gets no resync. Returns true
 * if DRBD resolves that by itself within a moment. Otherwise reconnects to the peer, so that both
 * compare their states again, and returns false, which delays the next attempt.
 */
export async function resolveDispute(resource: ResourceContext): Promise<boolean> {
  await resource.settle((kernel) => findDisputedPeer(kernel) === undefined)
  const peer = findDisputedPeer(resource.kernel())
  if (peer === undefined) return true

  resource.context.warn(
    `reconnecting volume ${resource.config.name}: its peer is Inconsistent, but no resync is running`,
  )
  await repeatHandshake(resource, peer.nodeId)

  // Back off, in case the resync fails and leaves the same state.
  return false
}

/** Reconnects a peer with leftover marks. Returns false, because writes can leave new ones. */
export async function clearLeftoverMarks(resource: ResourceContext): Promise<boolean> {
  const kernel = resource.kernel()
  const peer = kernel?.peers.find((one) => hasLeftoverMarks(kernel, one))
  if (peer) await repeatHandshake(resource, peer.nodeId)

  return false
}

/** Drops and restores one connection. `whileDisconnected` runs in between. */
export async function reconnect(
  { files, profile, tools }: DrbdContext,
  name: string,
  nodeId: number,
  whileDisconnected?: () => Promise<void>,
): Promise<void> {
  const isDrbd9 = profile.kind === 'Full'
  // On DRBD 9, drop only this peer's connection, so that the others keep quorum. Use force, because
  // a stuck peer may not answer a graceful disconnect.
  if (isDrbd9) await disconnectPeers(tools, name, [{ nodeId }])
  else await tools.adm(files.pathOf(name), ['disconnect', name])

  await whileDisconnected?.()
  if (isDrbd9) await tools.setup(['connect', name, String(nodeId)])
  else await tools.adm(files.pathOf(name), ['connect', name])
}

/**
 * Whether this node has no writes that its only peer lacks: there is exactly one out-of-sync
 * counter, and it is 0. Reads the kernel directly, because events omit the counter after a
 * disconnect.
 */
export async function isUnwritten({ config, context, signal }: ResourceContext): Promise<boolean> {
  const statistics = await context.tools.setup(['events2', '--now', '--statistics', config.name], {
    signal,
  })

  return statistics.match(/(?<= out-of-sync:)\d+/g)?.join() === '0'
}

/** Reconnects to a peer so that both compare their data again, and waits for the connection. */
async function repeatHandshake(resource: ResourceContext, nodeId: number): Promise<void> {
  // The callback runs between the disconnect and the new connect.
  await reconnect(resource.context, resource.config.name, nodeId, async () => {
    // While disconnected, make sure that the handshake will notice writes that the peer lacks.
    await protectUnsentWrites(resource)

    // Wait for the disconnect event, or `awaitPeers` would take the old connection for the new one.
    await resource.settle(
      (kernel) =>
        !kernel?.peers.some((peer) => peer.nodeId === nodeId && peer.replication !== 'Off'),
    )
  })
  await awaitPeers(resource)
}

/**
 * On DRBD 8.4, starts a new data generation if this node may have writes that its peer lacks. 8.4
 * does not do that by itself while the peer is Inconsistent. The next handshake then makes this
 * node the resync source, or reports a split brain if the peer has written too.
 */
async function protectUnsentWrites(resource: ResourceContext): Promise<void> {
  const { config, context, kernel } = resource
  // Not needed on DRBD 9 (`Full`), or when the reconnect only confirms a skipped initial sync.
  if (context.profile.kind === 'Full' || resource.record().needsHandshake) return

  // A Primary may write at any moment, so only a Secondary can be shown to have no unsent writes.
  if (kernel()?.role !== 'Primary' && (await isUnwritten(resource))) return

  await context.tools.setup(['new-current-uuid', String(config.minor)])
}
