/** Compares the peers and the quorum setting that the kernel has with the desired ones. Pure. */
import { sameData } from '@keelson/shared/model'
import { applicableConfig } from './absent-peers.ts'
import type { ResourceMembership } from './driver.ts'
import type { KernelResource } from './kernel/index.ts'
import { isIsolatedPrimary } from './plan-role.ts'
import { copiesOf, hasEnoughDisks, quorumSettingOf } from './quorum-setting.ts'
import { peerRecordsOf, type ResourceRecord } from './records.ts'
import type { DrbdProfile } from './versions.ts'

/** See `ReplicationDriver.isConfigured`. */
export function isConfigured(
  desired: ResourceMembership,
  profile: DrbdProfile,
  record: ResourceRecord | undefined,
  kernel: KernelResource | undefined,
): boolean {
  // A resource that is down neither writes nor accepts a peer.
  if (kernel === undefined) return true
  if (record === undefined || desired.replication.parked) return false

  const peers = peerRecordsOf(applicableConfig(desired, kernel))

  // A step clears these fields before it changes the kernel. It sets them again only after the
  // event stream has caught up, so `kernel` is not older than the change.
  const hasPeers = record.configHash !== '' && sameData(record.peers, peers)
  const setting = quorumSettingOf(desired.replication, profile)

  // A frozen primary holds its writes with a stricter setting, which keeps the desired promise too.
  const isStricter = copiesOf(setting) > 0 && copiesOf(record.quorum) > copiesOf(setting)
  if (!hasPeers || (record.quorum !== setting && !isStricter)) return false

  // Beside a second primary, one without a disk is not meant to meet its setting, but to borrow.
  if (desired.replication.hasSecondPrimary && kernel.device?.disk === 'Diskless') return true

  // DRBD accepts a setting that a running primary cannot meet, but lets that primary write on.
  const isWriting = kernel.role === 'Primary' && !isIsolatedPrimary(kernel)
  return !isWriting || hasEnoughDisks(kernel, setting)
}
