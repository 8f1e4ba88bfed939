/** Fails the pending and future I/O of a primary, so that its user can close the device. */
import { isLinked } from '@keelson/shared/model'
import { adjustResource } from './adjust.ts'
import type { DrbdContext, ResourceContext } from './context.ts'
import type { KernelPeer } from './kernel/index.ts'
import type { ResourceRecord } from './records.ts'

/**
 * DRBD 9 is Secondary afterwards. DRBD 8.4 stays Primary, without a disk, until the device is
 * closed and demoted.
 */
export async function failIo(
  { profile, tools }: Pick<DrbdContext, 'profile' | 'tools'>,
  { minor, name }: Pick<ResourceRecord, 'minor' | 'name'>,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (profile.kind === 'Full') {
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
 * Recreates the lost connections of a demoted DRBD 9 node, as a restart would. Its failed writes
 * are on its disk alone. On an old connection DRBD would drop their out-of-sync marks, unless
 * another node has written since. On a new one it resyncs them.
 */
export async function renewLostConnections(resource: ResourceContext): Promise<void> {
  const { config, kernel } = resource
  const lostPeers = kernel()?.peers.filter((peer) => !peer.isClient && !isLinked(peer)) ?? []
  if (config.disk !== undefined && lostPeers.length > 0) await renew(resource, lostPeers)

  await resource.remember({ wasIsolated: false })
}

async function renew(
  { config, context, signal }: ResourceContext,
  peers: readonly KernelPeer[],
): Promise<void> {
  for (const { nodeId } of peers) {
    await context.tools.setup(['disconnect', config.name, String(nodeId), '--force=yes'], {
      signal,
    })
    await context.tools.setup(['del-peer', config.name, String(nodeId)], { signal })
  }

  await adjustResource(context, config.name, signal)
}
