/** The dialog that restores a backup over the VM that it was taken of. */
import type { Backup } from '@keelson/shared/model'
import { rollbackVirtualMachine } from '@keelson/shared/web'
import type { Action } from '../../actions/index.ts'
import { formatDateTime } from '../../format.ts'

/** Snapshots the VM, and overwrites its disks. */
export const RESTORE_IN_PLACE: Action<Backup> = {
  title: 'Restore over VM',
  done: 'started',
  method: 'RollbackVirtualMachine',
  isForOne: true,
  isDestructive: true,
  appliesTo: ({ spec, status }) =>
    spec.virtualMachine !== '' && status.sourceDeletedAt === undefined,
  fieldsOf: () => [
    {
      name: 'restart',
      label: 'Shut the VM down first, and start it afterward',
      kind: 'flag',
      hint: 'Needed for a running VM. It is down until the whole backup has been written.',
    },
  ],
  async run({ meta, spec }, { restart }, { requestId = '', send }) {
    const name = spec.virtualMachine

    // The coordinator refuses a VM that the backup is not of.
    const source = { name, expectedUid: '', backup: meta.name }
    const request = { ...source, restart: Boolean(restart), requestId }
    const { overwrittenVolumes, virtualMachine } = await send(rollbackVirtualMachine, request)
    if (overwrittenVolumes.length === 0) return 'was already requested; see Tasks'

    const outcome = [
      `overwrites ${overwrittenVolumes.join(', ')} of VM ${name} with the data of ${formatDateTime(meta.createdAt)} UTC.`,
      `The snapshot ${virtualMachine?.status.rollback?.snapshot} is taken first: roll back to it to undo the restore`,
    ].join(' ')

    return outcome
  },
}
