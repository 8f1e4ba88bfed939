/**
 * Decides how many disks DRBD must require for a write, and whether the kernel does. DRBD 9 counts
 * them with quorum. DRBD 8.4 uses a fencing policy, which freezes a primary that loses its peer.
 * Pure.
 */
import { type DesiredReplication, isLinked } from '@keelson/shared/model'
import type { KernelResource } from './kernel/index.ts'
import type { DrbdProfile } from './versions.ts'

/** The UpToDate disks that a write needs. Only desired states of 0.5.0 ask for a majority. */
export type QuorumSetting = number | 'majority'

/** A write may complete on a single disk. */
export const QUORUM_OFF = 0

/** The setting that a desired state asks of this node's DRBD. */
export function quorumSettingOf(
  { copies, protocol, quorum }: DesiredReplication,
  { kind }: DrbdProfile,
): QuorumSetting {
  // DRBD 8.4 rejects its freezing policy with protocol A, which waits for no peer anyway.
  if (kind === 'TwoReplicas' && protocol === 'A') return QUORUM_OFF

  return copies ?? (quorum ? 'majority' : QUORUM_OFF)
}

/** The number of disks in a setting; 0 if it has none or is unknown. */
export function copiesOf(setting: QuorumSetting | undefined): number {
  return typeof setting === 'number' ? setting : 0
}

/** The DRBD options of a setting: resource options on DRBD 9, and a disk option on 8.4. */
export function quorumOptions(
  setting: QuorumSetting,
  { kind }: DrbdProfile,
): Readonly<Record<string, string>> {
  const isOff = setting === QUORUM_OFF
  if (kind === 'TwoReplicas') return { fencing: isOff ? 'dont-care' : 'resource-and-stonith' }

  // Without minimum redundancy, a peer that is still resyncing would count as a copy.
  return {
    quorum: isOff ? 'off' : String(setting),
    'quorum-minimum-redundancy': copiesOf(setting) === 0 ? 'off' : String(setting),
  }
}

/** Whether the node has or is connected to as many UpToDate disks as the setting names. */
export function hasEnoughDisks(kernel: KernelResource, setting: QuorumSetting): boolean {
  const disks = [kernel.device?.disk, ...kernel.peers.filter(isLinked).map(({ disk }) => disk)]
  return disks.filter((disk) => disk === 'UpToDate').length >= copiesOf(setting)
}

/** Whether DRBD 8.4 holds back all I/O, because the primary has lost its peer. */
export function isFrozenByFencing(kernel: KernelResource | undefined): boolean {
  return kernel?.suspended.includes('fencing') ?? false
}
