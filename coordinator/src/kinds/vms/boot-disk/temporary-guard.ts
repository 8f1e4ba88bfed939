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

/** Raises FAILED_PRECONDITION for writes that would block the deletion of such a volume. */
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

function volumesPinnedBy(state: StateView, { id, kind, value }: Write): readonly string[] {
  if (!value) return []

  if (kind === 'snapshot') {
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
  const isProtected = value.spec.deletionProtection && !before?.spec.deletionProtection
  const isAttached = value.status.attachments && !before?.status.attachments
  return isProtected || isAttached ? [id] : []
}
