/**
 * Starts a restore that overwrites the disks of the VM that was backed up. Only a VM rollback does
 * this, once it has stopped the VM and has a snapshot to return to.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  formatSize,
  isDiskful,
  localName,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import { startOperation } from '../../../operations/index.ts'
import { demandOfVolume, effectivePolicy, whyCopyDoesNotFit } from '../../../placement/index.ts'
import {
  type Draft,
  dataBytesOf,
  dataReplicas,
  poolId,
  type StateView,
} from '../../../state/index.ts'
import { derivedUid, stateAfter } from '../../common/compose.ts'
import { renewGenerationIds } from '../../common/generation-id.ts'
import { findVolume, isOnline } from '../../common/lookup.ts'
import { refusePrecondition, refuseVolume } from '../../common/refuse.ts'
import { withStatus } from '../../storage/replica/status.ts'
import { putVolume, requireAvailable } from '../../storage/replica/volume-record.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { writableDisks } from '../../vms/vm-snapshot/disks.ts'
import type { BackupRecord } from '../backup-job/records.ts'
import { backupDataBytes } from './data-bytes.ts'
import { markRestoring, type RestoreDisk } from './restore.ts'
import { sourceOf } from './source.ts'

const AS_NEW_VM = 'restore the backup to a new VM with keelson backup restore --name'

/** The volume that receives each writable disk of the backup. Raises FAILED_PRECONDITION. */
export function matchDisks(vm: VirtualMachine, backup: BackupRecord): readonly RestoreDisk[] {
  const { meta } = vm
  const saved = sourceOf(backup).vm
  if (!saved || backup.status.sourceUid !== meta.uid || backup.meta.tenant !== meta.tenant) {
    refusePrecondition(`backup "${backup.meta.name}" was not taken of VM "${meta.name}"`, AS_NEW_VM)
  }

  const current = writableDisks(vm.spec)
  const wanted = writableDisks(saved.spec)
  const byVolume = wanted.map((disk) =>
    current.find((one) => localName(volumeOf(one)) === localName(volumeOf(disk))),
  )

  return wanted.map(({ name, sectorSizeBytes = 512 }, index) => {
    // A reinstall gives a disk another volume.
    const disk =
      byVolume[index] ?? current.find((one) => one.name === name && !byVolume.includes(one))
    // File systems can span disks, so a partial restore could be unusable.
    if (!disk) {
      refusePrecondition(
        `VM "${meta.name}" no longer has the writable disk "${name}" of backup "${backup.meta.name}"`,
        `add a disk of that name, or ${AS_NEW_VM}`,
      )
    }

    // The guest would not find its partition table.
    if ((disk.sectorSizeBytes ?? 512) !== sectorSizeBytes) {
      refusePrecondition(
        `disk "${name}" has ${sectorSizeBytes}-byte sectors in backup "${backup.meta.name}", but not in VM "${meta.name}"`,
        `set the disk's sectorSizeBytes to ${sectorSizeBytes}, or ${AS_NEW_VM}`,
      )
    }

    return { name, volume: volumeOf(disk) }
  })
}

/** Returns the name of the restore's operation. Raises before anything can be overwritten. */
export function startInPlaceRestore(
  draft: Draft,
  vm: VirtualMachine,
  backup: BackupRecord,
): string {
  const volumes = matchDisks(vm, backup).map((disk) => {
    const volume = findVolume(draft.state, disk.volume)
    requireOverwritable(draft.state, volume, backup, disk.name)
    reserveSpace(draft, volume, backupDataBytes(backup, disk.name))
    renewGenerationIds(draft, disk.volume)
    return markRestoring(draft, backup, disk, vm.status.node)
  })

  const { name } = backup.meta
  const uid = derivedUid(draft.stamp.uid, 'restore')
  const message = `restoring backup "${name}"`
  const operation = startOperation(draft, 'BackupRestore', `vm/${vm.meta.name}`, message, uid)
  draft.put('dataBackupRestore', operation, {
    operation,
    backup: name,
    volumes,
    overwrites: vm.meta.name,
  })

  return operation
}

function requireOverwritable(
  state: StateView,
  volume: Volume,
  backup: BackupRecord,
  disk: string,
): void {
  const { meta, spec, status } = volume
  requireAvailable(state, volume, 'rollback', 'cannot be overwritten')

  if (state.nodeIndex.vmsOf(meta.name).size > 1) {
    refuseVolume(volume, 'is also a disk of another VM', `detach it there, or ${AS_NEW_VM}`)
  }

  const { sizeBytes } = backup.status.disks.find(({ name }) => name === disk)!
  if (spec.sizeBytes < sizeBytes) {
    const problem = `is smaller than disk "${disk}" in the backup`
    refuseVolume(volume, problem, `resize it to ${formatSize(sizeBytes)}`)
  }

  // Undoing a failed restore needs every replica.
  const unready = status.replicas.find(
    ({ node, phase }) => phase !== 'Deleting' && (phase !== 'Ready' || !isOnline(state, node)),
  )
  if (unready) {
    const problem = `cannot be overwritten: its replica on ${unready.node} is not ready`
    refuseVolume(volume, problem, `wait until it is, or ${AS_NEW_VM}`)
  }
}

/** The snapshot keeps the old blocks, so erasing them takes as much space as writing them. */
function reserveSpace(draft: Draft, volume: Volume, backupBytes: number): void {
  const state = stateAfter(draft)
  const neededBytes = Math.min(volume.spec.sizeBytes, dataBytesOf(volume) + backupBytes)
  const policy = effectivePolicy(state, demandOfVolume(volume))

  for (const { node, pool } of dataReplicas(volume)) {
    const id = poolId(node, pool)
    const why = whyCopyDoesNotFit(state.nodeIndex.candidate(id)!, policy, neededBytes)
    if (why === null) continue

    const message = `the backup of volume "${volume.meta.name}" does not fit in pool ${id}: ${why}`
    throw new KeelsonError('RESOURCE_EXHAUSTED', message, {
      reason: 'not-placeable',
      details: [`free space in the pool, or ${AS_NEW_VM}`],
    })
  }

  const replicas = volume.status.replicas.map((one) =>
    isDiskful(one) ? { ...one, expectedBytes: one.allocatedBytes + neededBytes } : one,
  )

  putVolume(draft, withStatus(volume, { replicas }))
}
