/** Brings a DRBD resource up, reconfigures it and takes it down. */
import { KeelsonError } from '@keelson/shared/errors'
import { isLinked, isRefusedPeer, sameData } from '@keelson/shared/model'
import { ensureDeviceLink, removeLinkTo } from '../pools/index.ts'
import { adjustResource } from './adjust.ts'
import { repairConfigLinks } from './config-links.ts'
import { type DrbdContext, drbdadm, type ResourceContext, renderDesiredConfig } from './context.ts'
import { checkMetadata, isAttached, relocateMetadata } from './create-metadata.ts'
import { limitDiscards } from './discards.ts'
import { disconnectPeers } from './disconnect.ts'
import type { ResourceConfig } from './driver.ts'
import { failIo } from './force-demotion.ts'
import { quorumSettingNow } from './held-writes.ts'
import { requireClosed, rethrowWithHolders } from './in-use.ts'
import { catchUp } from './kernel/index.ts'
import { findPeer, hasDropped } from './plan.ts'
import { canFailIo, isIsolatedPrimary } from './plan-role.ts'
import { checkPort } from './port.ts'
import type { QuorumSetting } from './quorum-setting.ts'
import { peerRecordsOf, peersToCutOff, type ResourceRecord } from './records.ts'
import { hashResourceConfig, withoutTwoPrimaries, withQuorumSetting } from './render.ts'
import type { AdjustOptions } from './sync-source.ts'

/** How long a returning node waits for its peers, which may also be down. */
const PEER_WAIT_MS = 15_000

/**
 * Prepares a resource's metadata and disk for drbdadm, and checks that its TCP port is free.
 * `isPlainUp` says that `drbdadm up` will follow, and not `drbdadm adjust`.
 */
async function prepareDiskAndPort(resource: ResourceContext, isPlainUp: boolean): Promise<void> {
  const { config, record, kernel } = resource
  if (config.disk !== undefined) {
    // The disk may have grown while the resource was down, and the metadata must be at its end.
    if (isPlainUp && record().hasMetadata) await relocateMetadata(resource)

    // `up` fails by itself if the metadata is gone, so only `adjust` needs a check in advance.
    if (!isPlainUp && !isAttached(resource)) await checkMetadata(resource)
  }

  // Only a resource that is down can have its port tested.
  if (kernel() === undefined) await checkPort(config)

  // On thin storage, cap the discard size, so that a resync does not allocate the whole volume.
  if (config.disk !== undefined && config.discardsZeros) await limitDiscards(config.disk)
}

/**
 * Saves the configuration that the kernel now runs with in the resource's record. The recorded size
 * never decreases, because a device must not shrink.
 */
function recordAppliedConfig(
  resource: ResourceContext,
  configHash: string,
  quorum: QuorumSetting,
): Promise<void> {
  const { config, record } = resource
  const { twoPrimariesUntil = 0 } = config.replication
  return resource.remember({
    configHash,
    minor: config.minor,
    sizeBytes: Math.max(config.sizeBytes, record().sizeBytes),
    peers: peerRecordsOf(config),
    quorum,
    twoPrimariesUntil,
  })
}

/**
 * Brings a DRBD resource up, or adjusts a running one, with its desired configuration. Then links
 * its device path and records what was applied. If drbdadm fails, the previous configuration file
 * is restored so that the file matches the kernel.
 */
export async function configureResource(
  resource: ResourceContext,
  purpose?: AdjustOptions,
): Promise<void> {
  const { context, config, record, kernel, signal } = resource
  const { files, profile } = context

  // A frozen primary that requires all of its replicas must not stop doing so meanwhile.
  const quorum = quorumSettingNow({ config, profile, record: record(), kernel: kernel() })
  const { text: desiredText, hash } = renderDesiredConfig(context, config)
  const text = withQuorumSetting(desiredText, quorum, profile)

  const isRejoining = kernel() === undefined && record().wasUpToDate
  const removedPeers = formerPeers(record(), config)

  // A resource that is down and has no peers to remove needs only `drbdadm up`, not `adjust`.
  const isPlainUp = kernel() === undefined && removedPeers.length === 0
  await prepareDiskAndPort(resource, isPlainUp)

  const previousText = await files.read(config.name)

  // Only user-supplied options can be invalid, and an unchanged text has already been accepted.
  const hasUserOptions = Object.keys(config.replication.options).length > 0
  if (hasUserOptions && text !== previousText) await files.check(config.name, text, signal)

  // After a crash from here on, the kernel may have either set of peers, or either quorum setting.
  const hasPeers = record().configHash !== '' && sameData(record().peers, peerRecordsOf(config))
  const hasQuorumSetting = record().quorum === quorum
  if (!hasPeers && record().configHash !== '') await resource.remember({ configHash: '' })

  if (!hasQuorumSetting && record().quorum !== undefined) {
    await resource.remember({ quorum: undefined })
  }

  await disconnectMovedPeers(resource, removedPeers)
  if (removedPeers.length > 0) await removeFormerPeers(resource, removedPeers)

  // On DRBD 8.4, removing a peer overwrites the file, so even an unchanged text is written again.
  if (text !== previousText || removedPeers.length > 0) await files.write(config.name, text)

  try {
    if (isPlainUp) await context.bringUp(config.name)
    else await adjustResource(context, config.name, signal, purpose)
  } catch (error) {
    if (previousText !== undefined) await files.write(config.name, previousText)
    if (isPlainUp && config.disk !== undefined) await throwIfMetadataLost(resource)
    throw error
  }

  await repairConfigLinks(files, config)
  await resource.settle((state) => state?.device !== undefined)

  // The record must not vouch for a state from before the change. A new resource has none.
  const hasChanged = !hasPeers || !hasQuorumSetting
  if (hasChanged && !isPlainUp) await catchUp(context.watch, config.name, signal)

  // The volume may have failed over while this node was down. Let the peers connect and reveal that
  // before this node is promoted.
  if (isRejoining && config.replication.primary) await awaitPeers(resource)

  await ensureDeviceLink(context.deviceDirectory, config, `/dev/drbd${config.minor}`)
  await recordAppliedConfig(resource, hash, quorum)
}

/**
 * Waits until all peers are connected, for at most `PEER_WAIT_MS`; a timeout is no error. The
 * volume may have failed over while this node was down, and without a coordinator only the peers
 * know that. Promoting this node before they connect would then cause a split brain.
 */
export async function awaitPeers({
  config,
  context,
  kernel,
  signal,
}: ResourceContext): Promise<void> {
  const peerCount = config.replication.peers.filter((peer) => !isRefusedPeer(peer)).length
  const areAllConnected = (): boolean => (kernel()?.peers.filter(isLinked).length ?? 0) >= peerCount
  await context.watch.until(areAllConnected, PEER_WAIT_MS, signal)
}

/**
 * Looks for the cause of a failed `drbdadm up`. If the disk is detached and has no usable DRBD
 * metadata, takes the resource down and throws: DATA_LOSS if the metadata is gone.
 */
async function throwIfMetadataLost(resource: ResourceContext): Promise<void> {
  const { context, config, kernel } = resource
  if (isAttached(resource)) return

  await checkMetadata(resource).catch(async (error) => {
    // The failed `up` left a diskless resource, which its peers could mistake for a client.
    if (kernel() !== undefined) await context.tools.setup(['down', config.name])
    throw error
  })
}

type FormerPeers = ResourceRecord['peers']

/** The peers of the last applied configuration that the desired configuration no longer has. */
function formerPeers(record: ResourceRecord, config: ResourceConfig): FormerPeers {
  const { peers } = config.replication
  return record.peers.filter(
    (old) => !peers.some((peer) => peer.node === old.node && peer.nodeId === old.nodeId),
  )
}

/**
 * Drops each connection that gets a new address, as that of a refused peer does. `adjust` would do
 * so gracefully, which DRBD refuses if it costs a primary its quorum. And if the peer has just
 * connected as Primary, a graceful disconnect would mark this node's data as Outdated.
 */
async function disconnectMovedPeers(
  resource: ResourceContext,
  removedPeers: FormerPeers,
): Promise<void> {
  const { config, context, kernel, record, signal } = resource
  const movedPeers = peersToCutOff(record(), config).filter((peer) => !removedPeers.includes(peer))

  for (const { nodeId } of movedPeers) {
    if (hasDropped(kernel(), nodeId)) continue

    if (context.profile.kind === 'Full') {
      await disconnectPeers(context.tools, config.name, [{ nodeId }], signal)
    } else {
      await drbdadm(resource, 'disconnect', '--force')
    }
  }
}

/**
 * Disconnects the peers that were removed from the configuration, and makes sure that DRBD treats
 * their data as outdated if they ever return.
 */
function removeFormerPeers(resource: ResourceContext, removedPeers: FormerPeers): Promise<void> {
  const isDrbd9 = resource.context.profile.kind === 'Full'
  return isDrbd9 ? removeDrbd9Peers(resource, removedPeers) : removeDrbd84Peer(resource)
}

/** Deletes each peer from the kernel, and from the DRBD 9 metadata if this node has a disk. */
async function removeDrbd9Peers(
  resource: ResourceContext,
  removedPeers: FormerPeers,
): Promise<void> {
  const { context, config, kernel, signal } = resource
  const { tools } = context

  for (const { nodeId } of removedPeers) {
    const id = String(nodeId)
    const peer = findPeer(kernel(), nodeId)
    if (peer) {
      const disconnect = (...flags: string[]): Promise<string> =>
        tools.setup(['disconnect', config.name, id, ...flags], { signal })

      // A graceful disconnect outdates the peer, but DRBD refuses one that costs a primary its
      // quorum. A former peer must not count as a copy, so that primary has to freeze.
      if (isLinked(peer)) await disconnect().catch(() => disconnect('--force=yes'))
      else await disconnect('--force=yes')

      await tools.setup(['del-peer', config.name, id], { signal })
    }

    if (config.disk !== undefined) await forgetPeer(resource, id)
  }
}

/**
 * Disconnects the single peer of a DRBD 8.4 resource for good. 8.4 has no node IDs, and tells the
 * removed peer from its successor only by their data generation UUIDs.
 */
async function removeDrbd84Peer(resource: ResourceContext): Promise<void> {
  const { context, config, kernel, signal } = resource
  const { tools, files } = context

  // First run the resource without any peer, and wait until it is StandAlone with a settled disk.
  const withoutPeers = { ...config, replication: { ...config.replication, peers: [] } }
  await files.write(config.name, renderDesiredConfig(context, withoutPeers).text)
  await adjustResource(context, config.name, signal)

  await tools.adm(files.pathOf(config.name), ['disconnect', config.name], { signal })
  await resource.settle(
    (state) =>
      state?.device !== undefined &&
      state.peers.every((peer) => peer.connection === 'StandAlone') &&
      !['Attaching', 'Negotiating'].includes(state.device.disk),
  )

  // Then start a new data generation. Otherwise the next peer would take the removed peer's place,
  // and a returning removed peer would be assumed to have all later writes.
  if (['UpToDate', 'Consistent'].includes(kernel()?.device?.disk ?? '')) {
    await tools.setup(['new-current-uuid', String(config.minor)], { signal })
  }
}

/** Removes a former peer from the metadata, where it would still count as a quorum voter. */
async function forgetPeer(resource: ResourceContext, nodeId: string): Promise<void> {
  const { context, config, signal } = resource
  if (isAttached(resource)) {
    await context.tools.setup(['forget-peer', config.name, nodeId], { signal })
    return
  }

  // Edit a detached disk's metadata directly. `meta` returns undefined if drbdmeta fails.
  const deviceArgs = [String(config.minor), 'v09', config.disk as string, 'internal']
  const args = ['--node-id', nodeId, ...deviceArgs, 'forget-peer']
  if ((await context.tools.meta(args, { signal })) !== undefined) return

  const problem = `cannot remove a former peer from the DRBD metadata of volume ${config.name}`
  throw new KeelsonError('FAILED_PRECONDITION', problem)
}

/** Takes a resource out of the kernel; data and files stay. Raises `in-use` while it is open. */
export async function takeDown(resource: ResourceContext): Promise<void> {
  const { context, config } = resource
  await downByName(context, resource.record(), resource.signal)
  await resource.settle((kernel) => kernel === undefined)

  await removeLink(context, resource.record())

  // A retired (`parked`) replica stays down, so it no longer runs with any configuration.
  const configHash = config.replication.parked ? '' : resource.record().configHash
  await resource.remember({ configHash })
}

/** Takes a resource down, and deletes its device link, configuration files and record. */
export async function removeRecorded(
  context: DrbdContext,
  record: ResourceRecord,
  signal: AbortSignal | undefined,
): Promise<void> {
  await downByName(context, record, signal)
  await context.watch.until(() => context.watch.find(record.name) === undefined, 5_000, signal)

  await removeLink(context, record)
  await context.files.remove(record.name)
  await context.records.remove(record.uid)
}

/** Demotes a primary, and leaves its connections up. Throws `in-use` while its device is open. */
export async function demoteRecorded(
  context: DrbdContext,
  record: ResourceRecord,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { profile, tools, watch } = context
  const isPrimary = (): boolean => watch.find(record.name)?.role === 'Primary'
  if (!isPrimary()) return

  await releaseDevice(context, record, signal)

  // DRBD 9 has one role for each resource, and DRBD 8.4 one for each minor.
  const target = profile.kind === 'Full' ? record.name : String(record.minor)
  await tools
    .setup(['secondary', target], { signal })
    .catch((error) => rethrowWithHolders(record, error))
  await watch.until(() => !isPrimary(), 5_000, signal)
}

/** Runs `drbdsetup down` if the resource is up. Throws `in-use` while its device is open. */
async function downByName(
  context: DrbdContext,
  record: ResourceRecord,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (context.watch.find(record.name) === undefined) return

  await releaseDevice(context, record, signal)
  await context.tools.setup(['down', record.name], { signal })
}

/** Fails the writes that can never complete, then checks that the device is closed. */
async function releaseDevice(
  context: DrbdContext,
  record: ResourceRecord,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { profile, watch } = context
  const kernel = watch.find(record.name)
  if (kernel === undefined) return

  // A primary without quorum or data suspends writes, so the writer could never close the device. A
  // forced demotion fails those writes.
  if (canFailIo(profile) && isIsolatedPrimary(kernel)) await failIo(context, record, signal)

  // A Secondary can still be open after an earlier forced demotion (`forcesIoFailures`).
  if (kernel.role === 'Primary' || kernel.forcesIoFailures) await requireClosed(context, record)
}

/** Removes the stable device path, unless it now points to another device. */
async function removeLink({ deviceDirectory }: DrbdContext, record: ResourceRecord) {
  await removeLinkTo(deviceDirectory, record.name, `/dev/drbd${record.minor}`)
}

/**
 * Turns `allow-two-primaries` off in the resource's file and in the kernel, and clears the recorded
 * deadline of dual-primary mode.
 */
export async function expireDualPrimary(
  context: DrbdContext,
  record: ResourceRecord,
): Promise<void> {
  const { files, records } = context
  const previousText = await files.read(record.name)
  if (previousText === undefined) return records.save({ ...record, twoPrimariesUntil: 0 })

  const text = withoutTwoPrimaries(previousText)
  await files.write(record.name, text)
  await adjustResource(context, record.name)

  // An empty hash stays, because the file may have other peers than the record.
  const configHash = record.configHash && hashResourceConfig(text, context.profile)
  await records.save({ ...record, configHash, twoPrimariesUntil: 0 })
}
