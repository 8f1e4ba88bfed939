/** Brings a DRBD resource up, reconfigures it and takes it down. */
import { KeelsonError } from '@keelson/shared/errors'
import { isLinked } from '@keelson/shared/model'
import { ensureDeviceLink, removeLinkTo } from '../pools/index.ts'
import { adjustResource } from './adjust.ts'
import { repairConfigLinks } from './config-links.ts'
import { type DrbdContext, type ResourceContext, renderDesiredConfig } from './context.ts'
import { checkMetadata, isAttached, relocateMetadata } from './create-metadata.ts'
import { limitDiscards } from './discards.ts'
import type { ResourceConfig } from './driver.ts'
import { requireClosed } from './in-use.ts'
import { isIsolatedPrimary } from './plan-role.ts'
import { checkPort } from './port.ts'
import type { ResourceRecord } from './records.ts'
import { connectedPeers, hashResourceConfig, withoutTwoPrimaries } from './render.ts'

/** How long a returning node waits for its peers, which may also be down. */
const PEERS_MS = 15_000

/**
 * Validates, writes and applies the configuration with the DRBD tools. On failure, restores the
 * previous configuration so that the files match the kernel.
 */
export async function configureResource(subject: ResourceContext): Promise<void> {
  const { context, config, record, kernel, signal } = subject
  const { files } = context
  const { text, hash } = renderDesiredConfig(context, config)
  const returns = kernel() === undefined && record().wasUpToDate
  const gone = formerPeers(record(), config)

  // One that is simply brought up shows by itself that its metadata is gone.
  const isSimple = kernel() === undefined && gone.length === 0
  if (isSimple && config.disk !== undefined && record().hasMetadata) await relocateMetadata(subject)
  if (config.disk !== undefined && !isSimple && !isAttached(subject)) await checkMetadata(subject)
  if (kernel() === undefined && !config.replication.parked) await checkPort(config)
  if (config.disk !== undefined && config.discardsZeros) await limitDiscards(config.disk)

  const before = await files.read(config.name)

  // Only what people have chosen can be wrong in it, and only before it was applied once.
  const isChosen = Object.keys(config.replication.options).length > 0
  if (isChosen && text !== before) await files.check(config.name, text, signal)
  if (gone.length > 0) await partFrom(subject, gone)
  if (text !== before || gone.length > 0) await files.write(config.name, text)

  try {
    if (isSimple) await context.bringUp(config.name)
    else await adjustResource(context, config.name, signal)
  } catch (error) {
    if (before !== undefined) await files.write(config.name, before)
    if (isSimple && config.disk !== undefined) await explainFailure(subject)
    throw error
  }

  await repairConfigLinks(files, config)
  await subject.settle((state) => state?.device !== undefined)
  if (returns && config.replication.primary) await awaitPeers(subject)

  await ensureDeviceLink(context.deviceDirectory, config, `/dev/drbd${config.minor}`)

  const { twoPrimariesUntil = 0 } = config.replication
  await subject.remember({
    configHash: hash,
    minor: config.minor,
    sizeBytes: Math.max(config.sizeBytes, record().sizeBytes),
    peers: config.replication.peers.map(({ node, nodeId }) => ({ node, nodeId })),
    twoPrimariesUntil,
  })
}

/**
 * The volume may have failed over while this node was down, and without a coordinator only the
 * peers know. Using it before they connect would cause split brain.
 */
export async function awaitPeers({
  config,
  context,
  kernel,
  signal,
}: ResourceContext): Promise<void> {
  const count = connectedPeers(config).length
  const areLinked = (): boolean => (kernel()?.peers.filter(isLinked).length ?? 0) >= count
  await context.watch.until(areLinked, PEERS_MS, signal)
}

/** Raises DATA_LOSS if the disk could not be attached because its metadata is gone. */
async function explainFailure(subject: ResourceContext): Promise<void> {
  const { context, config, kernel } = subject
  if (isAttached(subject)) return

  await checkMetadata(subject).catch(async (loss) => {
    // What the tools left behind has no disk; others could take it for a witness.
    if (kernel() !== undefined) await context.tools.setup(['down', config.name])
    throw loss
  })
}

type FormerPeers = ResourceRecord['peers']

function formerPeers(record: ResourceRecord, config: ResourceConfig): FormerPeers {
  const { peers } = config.replication
  return record.peers.filter(
    (old) => !peers.some((peer) => peer.node === old.node && peer.nodeId === old.nodeId),
  )
}

/**
 * Disconnects former peers so that they can return only as outdated replicas. DRBD 9 tracks each
 * peer and must forget this one. 8.4 tracks only one: without a new data generation, the next peer
 * would take the former one's place, and the former one would be assumed to have all later writes.
 */
async function partFrom(subject: ResourceContext, gone: FormerPeers): Promise<void> {
  const { context, config, kernel, signal } = subject
  const { tools, files, profile } = context
  if (profile.kind === 'Full') {
    for (const { nodeId } of gone) {
      const id = String(nodeId)
      const isKnown = kernel()?.peers.some((peer) => peer.nodeId === nodeId)
      if (isKnown) await tools.setup(['disconnect', config.name, id], { signal })
      if (isKnown) await tools.setup(['del-peer', config.name, id], { signal })
      if (config.disk !== undefined) await forgetPeer(subject, id)
    }

    return
  }

  const alone = { ...config, replication: { ...config.replication, peers: [] } }
  await files.write(config.name, renderDesiredConfig(context, alone).text)
  await adjustResource(context, config.name, signal)
  await tools.adm(files.pathOf(config.name), ['disconnect', config.name], { signal })
  await subject.settle(
    (state) =>
      state?.device !== undefined &&
      state.peers.every((peer) => peer.connection === 'StandAlone') &&
      !['Attaching', 'Negotiating'].includes(state.device.disk),
  )

  if (['UpToDate', 'Consistent'].includes(kernel()?.device?.disk ?? '')) {
    await tools.setup(['new-current-uuid', String(config.minor)], { signal })
  }
}

/** As long as the disk knows a former peer, that one has a vote. */
async function forgetPeer(subject: ResourceContext, nodeId: string): Promise<void> {
  const { context, config, signal } = subject
  if (isAttached(subject)) {
    return void (await context.tools.setup(['forget-peer', config.name, nodeId], { signal }))
  }

  const place = [String(config.minor), 'v09', config.disk as string, 'internal']
  const args = ['--node-id', nodeId, ...place, 'forget-peer']
  if ((await context.tools.meta(args, { signal })) !== undefined) return

  const problem = `cannot remove a former peer from the DRBD metadata of volume ${config.name}`
  throw new KeelsonError('FAILED_PRECONDITION', problem)
}

/** Takes a resource out of the kernel; data and files stay. Raises `in-use` while it is open. */
export async function takeDown(subject: ResourceContext): Promise<void> {
  const { context, config } = subject
  await downByName(context, subject.record(), subject.signal)
  await subject.settle((kernel) => kernel === undefined)
  await removeLink(context, subject.record())
  await subject.remember({
    configHash: config.replication.parked ? '' : subject.record().configHash,
  })
}

/** Takes down and forgets a resource. */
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

async function downByName(
  context: DrbdContext,
  record: ResourceRecord,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { profile, tools, watch } = context
  const kernel = watch.find(record.name)
  if (kernel === undefined) return

  if (profile.canForceSecondary && isIsolatedPrimary(kernel)) {
    await tools.setup(['secondary', record.name, '--force=yes'], { signal })
  }

  if (kernel.role === 'Primary' || kernel.forcesIoFailures) await requireClosed(context, record)

  await tools.setup(['down', record.name], { signal })
}

/** The path may have passed to a device of another kind. */
async function removeLink({ deviceDirectory }: DrbdContext, record: ResourceRecord) {
  await removeLinkTo(deviceDirectory, record.name, `/dev/drbd${record.minor}`)
}

/** Revokes dual-primary mode when it expires, regardless of other work. */
export async function expireDualPrimary(
  context: DrbdContext,
  record: ResourceRecord,
): Promise<void> {
  const { files, records } = context
  const before = await files.read(record.name)
  if (before === undefined) return records.save({ ...record, twoPrimariesUntil: 0 })

  const text = withoutTwoPrimaries(before)
  await files.write(record.name, text)
  await adjustResource(context, record.name)
  await records.save({ ...record, configHash: hashResourceConfig(text), twoPrimariesUntil: 0 })
}
