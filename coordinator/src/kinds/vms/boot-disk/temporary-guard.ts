/** Keeps a temporary volume that exceeds its tenant's quota from becoming permanent. */
import { isExpendable } from '@keelson/shared/model'
import {
  createGrouping,
  type StateView,
  temporaryVolumeOf,
  type VmRecord,
  type Write,
} from '../../../state/index.ts'
import { exceedsQuota } from '../../cluster/tenant/quota.ts'
import { refuseVolumeInUse } from '../../common/refuse.ts'

const vmsByTemporaryVolume = createGrouping((vm: VmRecord) => temporaryVolumeOf(vm) ?? '')

/**
 * Keeps temporary volumes deletable. A rescue disk, or the new disk of a running reinstall, may
 * exceed its tenant's quota because the excess ends with a deletion. While such a volume is over
 * quota, this refuses `writes` that would block its deletion: snapshots, attachments or protection.
 */
export function protectTemporaryVolumes(state: StateView, writes: readonly Write[]): void {
  for (const name of writes.flatMap((write) => volumesPinnedBy(state, write))) {
    const volume = state.volumes.get(name)
    const [vm] = volume ? vmsByTemporaryVolume(state.virtualMachines, name) : []
    if (!volume || !vm || !exceedsQuota(state, volume)) continue

    refuseVolumeInUse(
      volume,
      `is a temporary disk of VM "${vm.meta.name}", and exceeds the quota of its tenant`,
      'it cannot be protected, attached or snapshotted until the quota has space for it',
    )
  }
}

/** The volumes that a write newly snapshots, attaches or protects, which blocks their deletion. */
function volumesPinnedBy(state: StateView, { id, kind, value }: Write): readonly string[] {
  if (!value) return []

  if (kind === 'snapshot') {
    // An expendable snapshot is deleted with its volume. Once it loses that label, it starts to
    // block the deletion, so it counts like a new snapshot.
    const before = state.snapshots.get(id)
    const isNew = !before || (isExpendable(before) && !isExpendable(value))
    return isNew ? [value.spec.volume] : []
  }

  if (kind === 'virtualMachine') {
    const volumes = value.status.disks.map(({ volume }) => volume)
    return volumes.filter((volume) => !state.nodeIndex.vmsOf(volume).has(id))
  }

  if (kind !== 'volume') return []

  const before = state.volumes.get(id)
  const becomesProtected = value.spec.deletionProtection && !before?.spec.deletionProtection
  const becomesAttached = value.status.attachments && !before?.status.attachments
  return becomesProtected || becomesAttached ? [id] : []
}
