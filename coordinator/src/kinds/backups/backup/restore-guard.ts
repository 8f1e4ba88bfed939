/**
 * Refuses user commands that would use or change a volume, or its VM, while a backup is being
 * restored or a disk is being imported to it.
 */
import { sameData } from '@keelson/shared/model'
import { requireNoConflict } from '../../../operations/index.ts'
import type { StateView, Write } from '../../../state/index.ts'
import type { Command } from '../../common/command.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { importingVms } from '../../vms/vm-import/lookup.ts'

/** FAILED_PRECONDITION if a user's command would use or change a claimed volume, or its VM. */
export function protectRestores(
  state: StateView,
  command: Command,
  writes: readonly Write[],
): void {
  if (state.table('dataBackupRestore').size === 0 && importingVms(state).length === 0) return

  const isAttachment = command.type === 'AttachVolume' || command.type === 'DetachVolume'
  const names = isAttachment ? [command.volume] : writes.flatMap((one) => affectedBy(state, one))
  for (const name of names) {
    requireNoConflict(state, `volume/${name}`, 'update', 'cannot be used or changed')
  }
}

function affectedBy(state: StateView, { id, kind, value }: Write): readonly string[] {
  if (kind === 'volume') {
    return !value || sameData(value.spec, state.volumes.get(id)?.spec) ? [] : [id]
  }

  if (kind !== 'virtualMachine' || !value || value.meta.deletionRequestedAt !== undefined) return []

  const before = state.virtualMachines.get(id)?.spec
  if (sameData(value.spec, before)) return []
  return [...value.spec.disks, ...(before?.disks ?? [])].map(volumeOf)
}
