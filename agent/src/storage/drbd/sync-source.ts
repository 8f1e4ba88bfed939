/**
 * Decides when a primary may resync its own disk: only while it has a source, and no peer needs a
 * resync too. At other times its disk stays detached, and it uses its peers' data. Pure.
 */
import { isLinked } from '@keelson/shared/model'
import type { ResourceConfig, ResourceMembership } from './driver.ts'
import type { KernelResource } from './kernel/index.ts'
import type { ResourceRecord } from './records.ts'
import type { DrbdProfile } from './versions.ts'

/** Why a configuration is applied. */
export interface AdjustOptions {
  readonly isAttachStep?: boolean
}

const BEHIND: ReadonlySet<string> = new Set(['Consistent', 'Inconsistent', 'Outdated'])

/**
 * Whether a primary's Inconsistent disk has lost its sync source, and could resync from a stale
 * peer that connects next. DRBD would accept that old data and go on writing. The disk must then be
 * detached, because a diskless primary refuses data that is older than its own writes.
 */
export function mayResyncFromStalePeer(
  config: ResourceConfig,
  kernel: KernelResource | undefined,
): boolean {
  if (!hasSeveralDataPeers(config)) return false
  return kernel?.device?.disk === 'Inconsistent' && isPrimaryWithoutSource(kernel)
}

/** Whether a writer could leave one of its data peers behind. A sole one receives every write. */
export function hasSeveralDataPeers({ replication }: ResourceMembership): boolean {
  return replication.peers.filter(({ role }) => role === 'Diskful').length > 1
}

/** Whether the node is connected to a complete replica. */
export function hasSource(kernel: KernelResource): boolean {
  return linkedDisks(kernel).includes('UpToDate')
}

/**
 * Whether a primary must detach its Inconsistent disk, because a peer resyncs too. The source holds
 * back writes to blocks that it is sending to that peer, but still serves their old data to the
 * primary. That overwrites the primary's own write, and its disk becomes UpToDate without it.
 */
export function sharesSyncSource(kernel: KernelResource | undefined): boolean {
  if (kernel?.role !== 'Primary' || kernel.device?.disk !== 'Inconsistent') return false

  const disks = linkedDisks(kernel)
  return disks.includes('UpToDate') && disks.includes('Inconsistent')
}

/**
 * Whether a primary must leave its incomplete disk detached for now, because the resync that
 * follows an attach would have no reliable source.
 */
export function awaitsSyncSource(
  record: ResourceRecord | undefined,
  kernel: KernelResource | undefined,
): boolean {
  if (!record?.lacksOwnData) return false
  if (kernel?.role !== 'Primary' || kernel.device?.disk !== 'Diskless') return false
  if (isPrimaryWithoutSource(kernel)) return true

  // Even beside an UpToDate peer, DRBD may pick one that is behind as the source, and then stall
  // when that peer resyncs.
  return linkedDisks(kernel).some((disk) => BEHIND.has(disk))
}

/**
 * Whether a new configuration must leave the disk detached. A running primary of DRBD 9 gets it
 * only in the step `attach`, which first refuses the absent replicas.
 */
export function keepsDiskDetached(
  profile: DrbdProfile,
  record: ResourceRecord | undefined,
  kernel: KernelResource | undefined,
  { isAttachStep = false }: AdjustOptions,
): boolean {
  if (awaitsSyncSource(record, kernel)) return true

  const isDisklessPrimary = kernel?.role === 'Primary' && kernel.device?.disk === 'Diskless'
  return isDisklessPrimary && profile.kind === 'Full' && !isAttachStep
}

/**
 * Whether to record that this node depends on its peers' data, and must be kept from stale peers as
 * a diskless node is. That begins when it is to write while its own disk is incomplete, and ends
 * when it is Primary on an UpToDate disk.
 */
export function lacksOwnData(
  config: ResourceConfig,
  record: ResourceRecord,
  { device, role }: KernelResource,
): boolean {
  if (config.replication.primary && device?.disk === 'Inconsistent') return true

  // A secondary's finished resync proves nothing, because its source may have been stale.
  const writesToOwnData = role === 'Primary' && device?.disk === 'UpToDate'
  return record.lacksOwnData === true && !writesToOwnData
}

/** What to record with the metadata of a new disk. A running primary has no data on it yet. */
export function newDiskFields(kernel: KernelResource | undefined): Partial<ResourceRecord> {
  return { origin: 'Created', ...(kernel?.role === 'Primary' && { lacksOwnData: true }) }
}

function isPrimaryWithoutSource(kernel: KernelResource): boolean {
  return kernel.role === 'Primary' && !hasSource(kernel)
}

function linkedDisks({ peers }: KernelResource): readonly string[] {
  return peers.filter(isLinked).map(({ disk }) => disk)
}
