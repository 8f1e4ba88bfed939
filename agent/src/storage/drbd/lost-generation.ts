/**
 * Begins the data generation that DRBD 9 can omit when a primary loses its peers.
 *
 * DRBD pings the peers before it begins a generation, as at the first I/O after a promotion. If
 * that ping costs it quorum, it drops the generation for good. It would then write on in the old
 * one, and a peer that is still absent would return as UpToDate without those writes.
 */

import { isLinked } from '@keelson/shared/model'
import type { ResourceContext } from './context.ts'
import { disconnectPeers } from './disconnect.ts'
import { reconnect } from './handshake.ts'
import type { KernelPeer, KernelResource } from './kernel/index.ts'

/** Two of DRBD's attempts to connect. */
const OTHER_PEERS_WAIT_MS = 4_000

/**
 * Runs before a primary may write alone. It does nothing if that would cost a peer a full resync,
 * because DRBD usually begins the generation itself; `ensureGeneration` then checks that.
 */
export async function beginGenerationIfCheap(resource: ResourceContext): Promise<void> {
  const kernel = await resource.context.watch.read(resource.config.name)
  if (!kernel || kernel.peers.some(isLinked)) return

  const equalPeers = await findAbsentEqualPeers(resource, kernel)
  const dataPeers = kernel.peers.filter(({ isClient }) => !isClient)
  if (equalPeers.length > 0 && equalPeers.length === dataPeers.length) await begin(resource)
}

/** Runs once a primary writes alone, and makes sure that every absent peer counts as behind. */
export async function ensureGeneration(resource: ResourceContext): Promise<void> {
  const { config, context, signal } = resource

  // I/O stays suspended until DRBD has begun a generation of its own.
  await resource.settle((state) => !state?.suspended.includes('quorum'))

  const kernel = await context.watch.read(config.name)
  if (!kernel || (await findAbsentEqualPeers(resource, kernel)).length === 0) return

  // DRBD accepts the command only without connections. The planner restores them.
  await disconnectPeers(context.tools, config.name, kernel.peers.filter(isLinked), signal)
  await begin(resource)
}

/**
 * Has DRBD begin a generation when the frozen primary resumes, if an absent peer needs that.
 * `findPeer` returns a peer to reconnect for it, while that is still necessary and possible.
 */
export async function requestGeneration(
  resource: ResourceContext,
  findPeer: () => KernelPeer | undefined,
): Promise<void> {
  const { config, context, signal } = resource
  const kernel = await context.watch.read(config.name)

  if (kernel && (await findAbsentEqualPeers(resource, kernel)).length > 0) {
    // After a partition, the other peers are about to return too, which ends the hold. A reconnect
    // during their handshake would abort it, and stall all of them for 30 s.
    await context.watch.until(() => findPeer() === undefined, OTHER_PEERS_WAIT_MS, signal)

    const peer = findPeer()
    if (peer === undefined) return

    // The loss of a peer makes a generation due, and DRBD keeps it due while I/O is suspended.
    await reconnect(context, config.name, peer.nodeId)
  }

  await resource.remember({ isGenerationRequested: true })
}

async function begin({ config, context, signal }: ResourceContext): Promise<void> {
  await context.tools.setup(['new-current-uuid', String(config.minor)], { signal })
}

/** The disconnected data peers that this sole primary still has in its own generation. */
async function findAbsentEqualPeers(
  { config, context, signal }: ResourceContext,
  { device, peers, role }: KernelResource,
): Promise<readonly KernelPeer[]> {
  const isSolePrimary = role === 'Primary' && peers.every((peer) => peer.role !== 'Primary')
  if (!isSolePrimary || device?.disk !== 'UpToDate') return []

  const equalPeers: KernelPeer[] = []
  for (const peer of peers.filter((candidate) => !candidate.isClient && !isLinked(candidate))) {
    // The second field is the generation in which the peer was left behind, or zero.
    const args = ['get-gi', config.name, String(peer.nodeId), '0']
    const [, bitmapUuid = ''] = (await context.tools.setup(args, { signal })).split(':')
    if (/^0+$/.test(bitmapUuid)) equalPeers.push(peer)
  }

  return equalPeers
}
