/** Fails the pending and future I/O of a primary, so that its user can close the device. */
import { isLinked } from '@keelson/shared/model'
import { adjustResource } from './adjust.ts'
import type { DrbdContext, ResourceContext } from './context.ts'
import { disconnectPeers } from './disconnect.ts'
import { activePeersOf, type KernelPeer } from './kernel/index.ts'
import { isIsolatedPrimary } from './plan-role.ts'
import type { ResourceRecord } from './records.ts'

/**
 * DRBD 9 is Secondary afterwards. DRBD 8.4 stays Primary, without a disk, until the device is
 * closed and demoted.
 */
export async function failIo(
  context: DrbdContext,
  { minor, name, uid }: Pick<ResourceRecord, 'minor' | 'name' | 'uid'>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { profile, tools } = context
  if (profile.kind === 'Full') {
    await shutOutPeers(context, uid, signal)
    await tools.setup(['secondary', name, '--force=yes'], { signal })
    return
  }

  // With its disk, `resume-io` would acknowledge further writes, which are about to be lost. One
  // that is already on the disk still completes, but the flush that would make it durable fails.
  await tools.setup(['detach', String(minor), '--force'], { signal })
  await tools.setup(['resource-options', name, '--on-no-data-accessible=io-error'], { signal })
  await tools.setup(['resume-io', String(minor)], { signal })
}

/**
 * No lost peer may return between the demotion and `renewLostConnections`, even after a crash.
 *
 * A frozen write may have reached the peers that are still connected. Losing this node while it is
 * Primary makes them mark that write at once, and compare with this node when it is back.
 */
async function shutOutPeers(
  { records, tools, watch }: DrbdContext,
  uid: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const record = records.get(uid)
  if (!record?.hasMetadata) return

  await records.save({ ...record, wasIsolated: true })

  const kernel = watch.find(record.name)
  const peers = activePeersOf(kernel)
  const lostPeers = peers.filter(isLost)
  const mayDiffer = lostPeers.length > 0 && isIsolatedPrimary(kernel)
  const holders = mayDiffer ? peers.filter(({ disk }) => disk === 'UpToDate') : []
  await disconnectPeers(tools, record.name, [...lostPeers, ...holders], signal)
}

/**
 * Recreates the lost connections of a demoted DRBD 9 node, as a restart would. Its failed writes
 * are on its disk alone. On an old connection DRBD would drop their out-of-sync marks, unless
 * another node has written since. On a new one it resyncs them.
 */
export async function renewLostConnections(resource: ResourceContext): Promise<void> {
  const { config, kernel } = resource
  const lostPeers = kernel()?.peers.filter(isLost) ?? []
  if (config.disk !== undefined && lostPeers.length > 0) await renew(resource, lostPeers)

  await resource.remember({ wasIsolated: false })
}

async function renew(
  { config, context, signal }: ResourceContext,
  peers: readonly KernelPeer[],
): Promise<void> {
  await disconnectPeers(context.tools, config.name, peers, signal)

  for (const { nodeId } of peers) {
    await context.tools.setup(['del-peer', config.name, String(nodeId)], { signal })
  }

  await adjustResource(context, config.name, signal)
}

function isLost(peer: KernelPeer): boolean {
  return !peer.isClient && !isLinked(peer)
}
