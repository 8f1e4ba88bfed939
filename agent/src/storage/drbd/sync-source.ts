/**
 * Protects a primary that loses the source of its resync. With an Inconsistent disk, DRBD resyncs
 * from any UpToDate peer, even a stale one, and goes on writing. Without a disk, it refuses data
 * that is older than what it has written. So the disk stays detached until a source is back. Pure.
 */
import { isLinked } from '@keelson/shared/model'
import type { ResourceConfig } from './driver.ts'
import type { KernelResource } from './kernel/index.ts'
import type { ResourceRecord } from './records.ts'

/** Whether a primary must detach its Inconsistent disk, before a stale peer can connect. */
export function mayResyncFromStalePeer(
  config: ResourceConfig,
  kernel: KernelResource | undefined,
): boolean {
  // A sole data peer has received every write, so it cannot be stale.
  const dataPeers = config.replication.peers.filter(({ role }) => role === 'Diskful')
  if (dataPeers.length < 2) return false

  return kernel?.device?.disk === 'Inconsistent' && isPrimaryWithoutSource(kernel)
}

/** Whether a primary must leave its incomplete disk detached for now. */
export function awaitsSyncSource(
  record: ResourceRecord | undefined,
  kernel: KernelResource | undefined,
): boolean {
  if (!record?.lacksOwnData) return false

  return kernel?.device?.disk === 'Diskless' && isPrimaryWithoutSource(kernel)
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

function isPrimaryWithoutSource({ peers, role }: KernelResource): boolean {
  return role === 'Primary' && !peers.some((peer) => isLinked(peer) && peer.disk === 'UpToDate')
}
