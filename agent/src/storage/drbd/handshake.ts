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
import { findDisputedPeer } from './kernel/index.ts'

/** Replaces the connection on which the initial sync was skipped. */
export async function confirmFirstSync(resource: ResourceContext): Promise<void> {
  const [peer] = resource.kernel()?.peers.filter(isLinked) ?? []
  if (peer) await repeatHandshake(resource, peer.nodeId)

  await resource.remember({ needsHandshake: false })
}

/** Reconnects to an Inconsistent peer without a resync, unless DRBD starts one within a moment. */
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

/** Drops and restores one connection. `whileDisconnected` runs in between. */
export async function reconnect(
  { files, profile, tools }: DrbdContext,
  name: string,
  nodeId: number,
  whileDisconnected?: () => Promise<void>,
): Promise<void> {
  const isDrbd9 = profile.kind === 'Full'
  // Only this connection, to keep quorum. A stuck peer may not answer a graceful disconnect.
  if (isDrbd9) await tools.setup(['disconnect', name, String(nodeId), '--force=yes'])
  else await tools.adm(files.pathOf(name), ['disconnect', name])

  await whileDisconnected?.()
  if (isDrbd9) await tools.setup(['connect', name, String(nodeId)])
  else await tools.adm(files.pathOf(name), ['connect', name])
}

/** Whether no block is out of sync with the only peer. Events omit that after a disconnect. */
export async function isUnwritten({ config, context, signal }: ResourceContext): Promise<boolean> {
  const statistics = await context.tools.setup(['events2', '--now', '--statistics', config.name], {
    signal,
  })

  return statistics.match(/(?<= out-of-sync:)\d+/g)?.join() === '0'
}

async function repeatHandshake(resource: ResourceContext, nodeId: number): Promise<void> {
  await reconnect(resource.context, resource.config.name, nodeId, async () => {
    await protectUnsentWrites(resource)

    // Until its event arrives, the old connection would pass for the new one.
    await resource.settle(
      (kernel) =>
        !kernel?.peers.some((peer) => peer.nodeId === nodeId && peer.replication !== 'Off'),
    )
  })
  await awaitPeers(resource)
}

/**
 * Starts a data generation for unsent writes, which DRBD 8.4 omits for an Inconsistent peer. This
 * node then becomes the resync source. If the peer has written too, DRBD reports a split brain.
 */
async function protectUnsentWrites(resource: ResourceContext): Promise<void> {
  const { config, context, kernel } = resource
  if (context.profile.kind === 'Full' || resource.record().needsHandshake) return
  if (kernel()?.role !== 'Primary' && (await isUnwritten(resource))) return

  await context.tools.setup(['new-current-uuid', String(config.minor)])
}
