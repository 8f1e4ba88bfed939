/** Starts or resumes an import, and stores its client's progress. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  RESTORING,
  setCondition,
  type VirtualMachineDiskStatus,
  type VirtualMachineSpec,
} from '@keelson/shared/model'
import { startOperation } from '../../../operations/index.ts'
import {
  createDraft,
  type Draft,
  dataReplicas,
  type ImportedDisk,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { includeDecision } from '../../common/compose.ts'
import { findVolume, requireUnusedName } from '../../common/lookup.ts'
import { refusePrecondition, refuseVolume } from '../../common/refuse.ts'
import { refuseField } from '../../common/rules.ts'
import { whyReserveIsUsed } from '../../storage/replica/pool-space.ts'
import { withStatus } from '../../storage/replica/status.ts'
import { putVolume } from '../../storage/replica/volume-record.ts'
import { decideCreateVirtualMachine } from '../vm/create.ts'
import { findImport, findImportedDisk, isImporting, withImport } from './lookup.ts'

const MAX_CHECKSUM_LENGTH = 128

/**
 * Starts an import by creating a stopped VM with blank volumes. If that import is already running,
 * the request takes it over with a new session ID, which locks the previous client out.
 */
export function decideImportVm(
  state: StateView,
  command: CommandOf<'ImportVirtualMachine'>,
): Decision {
  const { name, spec, stamp } = command
  checkImportable(spec)

  const existing: VmRecord | undefined = state.virtualMachines.get(name)

  if (!existing?.diskImport) requireUnusedName('VM', existing, stamp)

  // If the VM already exists, the create decision only checks that the request matches it.
  const draft = createDraft(state, stamp)
  const outcome = includeDecision(draft, (trial) =>
    decideCreateVirtualMachine(trial, { ...command, type: 'CreateVirtualMachine' }),
  )

  const subject = `vm/${name}`
  const session = stamp.uid
  if (isImporting(existing)) {
    draft.put('virtualMachine', name, withImport(existing, { session }))

    for (const { node } of existing.diskImport.disks) {
      if (state.nodes.has(node)) draft.touchNode(node)
    }

    const operation = state.runningOperation('VirtualMachineImport', subject)!.meta.name
    return draft.decision({ name, operation })
  }

  const vm = draft.get('virtualMachine', name)!
  const disks = vm.status.disks.map((disk) => reserveVolume(draft, disk))
  draft.put('virtualMachine', name, { ...vm, diskImport: { stage: 'Preparing', session, disks } })

  const operation = startOperation(draft, 'VirtualMachineImport', subject, 'creating the volumes')
  return draft.decision({ ...outcome, operation })
}

/** Requires a halted VM with blank, unprotected volumes, because a failed import deletes them. */
function checkImportable({ deletionProtection, disks, runPolicy }: VirtualMachineSpec): void {
  if (runPolicy !== 'Halted') {
    refuseField('spec.run_policy', 'must be HALTED; start the VM after the import')
  }

  if (deletionProtection) refuseField('spec.deletion_protection', 'set it after the import')

  for (const [index, { source }] of disks.entries()) {
    const path = `spec.disks[${index}]`
    if (source.type === 'Volume') refuseField(path, 'attach existing volumes after the import')

    const { keep, spec } = source.newVolume
    if (spec.image || spec.sourceSnapshot) refuseField(path, 'must be a blank volume')

    if (keep || spec.deletionProtection) {
      refuseField(path, 'cannot be kept or protected until the import has ended')
    }
  }
}

/** Marks the volume as being imported, and chooses the node that writes to it. */
function reserveVolume(draft: Draft, disk: VirtualMachineDiskStatus): ImportedDisk {
  const volume = draft.get('volume', disk.volume)!
  const node =
    dataReplicas(volume).find((replica) =>
      draft.state.nodes.get(replica.node)?.status.capabilities.includes('volumeImport'),
    )?.node ?? refuseVolume(volume, 'cannot be imported: its nodes are simulated')

  const conditions = setCondition(
    volume.status.conditions,
    { type: RESTORING, status: 'True', reason: 'VirtualMachineImport', message: 'being imported' },
    draft.stamp.now,
  )

  // Any value of `filesystem` keeps the storage class from ever formatting the volume.
  putVolume(draft, withStatus(volume, { conditions, filesystem: '' }))
  return {
    disk: disk.name,
    volume: disk.volume,
    uid: volume.meta.uid,
    sizeBytes: volume.spec.sizeBytes,
    node,
    copiedBytes: 0,
    checksum: '',
  }
}

/** Stores the checkpoint for resuming an import. With `complete`, the nodes close the volumes. */
export function decideRecordImportProgress(
  state: StateView,
  command: CommandOf<'RecordImportProgress'>,
): Decision {
  const { complete, name, session, stamp } = command
  const vm = findImport(state, name, session)
  const { stage } = vm.diskImport
  const draft = createDraft(state, stamp)

  // A retry of the client's final request changes nothing.
  if (stage === 'Closing' && complete) return draft.decision({ name })

  // Progress needs open volumes, which a VM without disks does not have to wait for.
  if (stage !== 'Copying' && vm.diskImport.disks.length > 0) {
    refusePrecondition(`the import of VM "${name}" is ${stage.toLowerCase()} its volumes`)
  }

  for (const [index, { checksum, copiedBytes, disk }] of command.disks.entries()) {
    if (copiedBytes > findImportedDisk(vm, disk).sizeBytes) {
      refuseField(`disks[${index}].copied_bytes`, 'exceeds the size of the disk')
    }

    if (checksum.length > MAX_CHECKSUM_LENGTH) {
      refuseField(`disks[${index}].checksum`, `has more than ${MAX_CHECKSUM_LENGTH} characters`)
    }
  }

  // A complete import writes nothing more, so a full pool must not hold it up.
  if (!complete) requireFreeSpace(state, vm.diskImport.disks)

  // Merge the client's progress into the stored disks. A disk that it omits keeps its checkpoint.
  const disks = vm.diskImport.disks.map((stored) => ({
    ...stored,
    ...command.disks.find(({ disk }) => disk === stored.disk),
  }))

  if (complete) {
    const partial = disks.find(({ copiedBytes, sizeBytes }) => copiedBytes < sizeBytes)
    if (partial) refusePrecondition(`disk "${partial.disk}" of VM "${name}" is not fully copied`)

    // Send the writing nodes a new desired state, which tells them to close the volumes.
    for (const { node } of disks) {
      if (state.nodes.has(node)) draft.touchNode(node)
    }
  }

  draft.put('virtualMachine', name, withImport(vm, { disks, stage: complete ? 'Closing' : stage }))
  return draft.decision({ name })
}

/** Stops the client before it fills a thin pool. The import can resume from its last checkpoint. */
function requireFreeSpace(state: StateView, disks: readonly ImportedDisk[]): void {
  for (const { volume } of disks) {
    const shortage = whyReserveIsUsed(state, findVolume(state, volume))
    if (shortage === undefined) continue

    throw new KeelsonError(
      'RESOURCE_EXHAUSTED',
      `the import of volume "${volume}" is paused: ${shortage}`,
      {
        reason: 'not-placeable',
        details: ['free space in the pool or extend it, then repeat "keelson vm import"'],
      },
    )
  }
}
