/**
 * Decides when a primary may resync its own disk: only while it has a source, and no peer needs a
 * resync too. At other times its disk stays detached, and it uses its peers' data. Pure.
 */
import { isLinked } from '@keelson/shared/model'
import type { ResourceConfig } from './driver.ts'
import type { KernelResource } from './kernel/index.ts'
import type { ResourceRecord } from './records.ts'

const BEHIND: ReadonlySet<string> = new Set(['Consistent', 'Inconsistent', 'Outdated'])

/**
 * Whether a primary must detach its Inconsistent disk, before a stale peer can connect. DRBD would
 * resync from that peer and go on writing. Without a disk, it refuses data older than its writes.
 */
export function mayResyncFromStalePeer(
  config: ResourceConfig,
  kernel: KernelResource | undefined,
): boolean {
  // A sole data peer has received every write, so it cannot be stale.
  const dataPeers = config.replication.peers.filter(({ role }) => role === 'Diskful')
  if (dataPeers.length < 2) return false

  return kernel?.device?.disk === 'Inconsistent' && isPrimaryWithoutSource(kernel)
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

/** Whether a primary must leave its incomplete disk detached for now. */
export function awaitsSyncSource(
  record: ResourceRecord | undefined,
  kernel: KernelResource | undefined,
): boolean {
  if (!record?.lacksOwnData) return false
  if (kernel?.role !== 'Primary' || kernel.device?.disk !== 'Diskless') return false

  // DRBD may pick a peer that is behind as the source, and then stall when that peer resyncs.
  return isPrimaryWithoutSource(kernel) || linkedDisks(kernel).some((disk) => BEHIND.has(disk))
}

/** The next value of the record's `lacksOwnData`. */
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
  return kernel.role === 'Primary' && !linkedDisks(kernel).includes('UpToDate')
}

function linkedDisks({ peers }: KernelResource): readonly string[] {
  return peers.filter(isLinked).map(({ disk }) => disk)
}
