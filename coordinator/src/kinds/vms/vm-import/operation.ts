/**
 * The state machine of an import. A failed or cancelled import deletes its VM, because the volumes
 * hold partial data.
 *
 *   Preparing   the replicas are created, and each volume is attached on one node
 *   Copying     the client sends chunks; it may disconnect and resume
 *   Closing     the nodes confirm that no write is in flight, and the volumes are detached
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  formatSize,
  type Operation,
  RESTORING,
  subjectName,
  type Volume,
} from '@keelson/shared/model'
import {
  copyTimeMs,
  externalStep,
  type NodeLoss,
  type OperationType,
  type Reaction,
  recordProgress,
  type StepResult,
  type Wait,
} from '../../../operations/index.ts'
import {
  type DiskImport,
  type Draft,
  type ImportedDisk,
  isReplicated,
  type StateView,
} from '../../../state/index.ts'
import { includeDecision } from '../../common/compose.ts'
import { isOnline } from '../../common/lookup.ts'
import { withStatus } from '../../storage/replica/status.ts'
import { isUsedOn } from '../../storage/replica/unreachable-node.ts'
import { putVolume } from '../../storage/replica/volume-record.ts'
import { replicaWaits } from '../../storage/replica/waits.ts'
import { decideAttachVolume, detachFrom } from '../../storage/volume/attach.ts'
import { discardImportedVm } from '../vm/delete.ts'
import { type ImportingVm, isImporting, withImport } from './lookup.ts'

export const vmImportOperation: OperationType<ImportingVm, DiskImport['stage']> = {
  kind: 'VirtualMachineImport',
  find(draft, operation) {
    const vm = draft.get('virtualMachine', subjectName(operation))
    return isImporting(vm) ? vm : undefined
  },
  put: (draft, vm) => draft.put('virtualMachine', vm.meta.name, vm),
  stageOf: ({ diskImport }) => diskImport.stage,
  stages: {
    Preparing: { Failed: failOnLoss, Copying: startCopying, Cancelled: abandon },
    Copying: { Failed: failOnLoss, Closing: externalStep, Cancelled: abandon },
    Closing: { Failed: failOnLoss, Succeeded: finish, Cancelled: abandon },
  },
  claims: ({ diskImport }) =>
    diskImport.disks.map(({ volume }) => ({
      subject: `volume/${volume}`,
      activity: 'restoring',
      description: 'it is being imported',
    })),
  waitingFor,
  onNodeLost: { Preparing: onNodeLost, Copying: onNodeLost, Closing: onNodeLost },
  advance,
  percentOf: (vm) =>
    Math.floor((99 * sumOverDisks(vm, 'copiedBytes')) / (sumOverDisks(vm, 'sizeBytes') || 1)),
}

function sumOverDisks({ diskImport }: ImportingVm, field: 'copiedBytes' | 'sizeBytes'): number {
  return diskImport.disks.reduce((sum, disk) => sum + disk[field], 0)
}

/**
 * Lists what an import waits for. In every stage it needs the nodes that write the disks. It also
 * needs the new replicas while Preparing, and the client's data while Copying.
 */
function waitingFor(state: StateView, vm: ImportingVm): readonly Wait[] {
  const { disks, stage } = vm.diskImport
  const action = { Preparing: 'open', Copying: 'write', Closing: 'close' }[stage]
  const writerWaits = disks
    .filter((disk) => stage !== 'Closing' || !isReleased(state, disk))
    .map(({ node, volume }): Wait => ({ reason: `${node} to ${action} volume "${volume}"`, node }))
  if (stage === 'Closing') return writerWaits

  if (stage === 'Preparing') {
    const volumes = disks.flatMap(({ volume }) => state.volumes.get(volume) ?? [])
    return [...volumes.flatMap((volume) => replicaWaits(state, volume)), ...writerWaits]
  }

  if (awaitsCutover(vm)) {
    const remedy = 'shut the source VM down, and repeat its "keelson vm import" without --warm'
    return [{ reason: 'the cutover', remedy, expectedMs: Infinity }, ...writerWaits]
  }

  const clientWait: Wait = {
    reason: 'the client to send the disks',
    remedy: 'if it was interrupted, repeat its "keelson vm import"',
    // The client ends by verifying the whole source, and reports no progress meanwhile. That is a
    // local read, so allow a tenth of the time that a copy would take.
    expectedMs: copyTimeMs(sumOverDisks(vm, 'sizeBytes')) / 10,
  }

  return [clientWait, ...writerWaits]
}

/** Whether a warm pass has copied all disks, which leaves them without a checksum. */
function awaitsCutover({ diskImport: { disks } }: ImportingVm): boolean {
  return disks.every(
    ({ checksum, copiedBytes, sizeBytes }) => copiedBytes === sizeBytes && !checksum,
  )
}

/** Fails the import when it loses a node, unless that node was deleted and writes no disk. */
function onNodeLost(draft: Draft, vm: ImportingVm, loss: NodeLoss): Reaction<ImportingVm> {
  const writesNoDisk = vm.diskImport.disks.every(({ node }) => node !== loss.node)
  if (writesNoDisk && loss.cause === 'deleted') return { action: 'continue', record: vm }

  abandon(draft, vm)
  return { action: 'fail', record: vm, message: loss.message }
}

/** Fails the import if a target volume or its written replica is gone. */
function failOnLoss(draft: Draft, vm: ImportingVm): StepResult<ImportingVm> {
  const failure = vm.diskImport.disks.map((disk) => whyDiskIsLost(draft, disk)).find(Boolean)
  if (!failure) return undefined

  abandon(draft, vm)
  return [vm, failure]
}

/** Why the import can no longer write this disk on its chosen node; undefined if it can. */
function whyDiskIsLost(
  draft: Draft,
  { node, uid, volume: name }: ImportedDisk,
): string | undefined {
  const volume = draft.get('volume', name)
  if (volume?.meta.uid !== uid) return `volume "${name}" was deleted`

  const replica = volume.status.replicas.find((candidate) => candidate.node === node)
  if (replica && replica.phase !== 'Deleting') return undefined
  return `volume "${name}" lost its replica on ${node}`
}

/** Cleans up a failed or cancelled import by deleting its VM. */
function abandon(draft: Draft, vm: ImportingVm): StepResult<ImportingVm> {
  discardImportedVm(draft, vm)

  // The step is done. Returning the same record keeps the caller from storing the VM again.
  return [vm]
}

function isReady({ status }: Volume): boolean {
  return status.replicas.every(({ phase }) => phase === 'Ready')
}

/** Whether the volume is attached on the node. A volume without DRBD needs no attachment. */
function isAttached(volume: Volume, node: string): boolean {
  return (
    !isReplicated(volume) ||
    !!volume.status.attachments?.some((attachment) => attachment.node === node)
  )
}

/**
 * Enters the Copying stage once every volume is Ready and attached on the node that writes it, and
 * sends those nodes a new desired state. Returns undefined until then.
 */
function startCopying(draft: Draft, vm: ImportingVm): StepResult<ImportingVm> {
  const { disks } = vm.diskImport
  for (const disk of disks) {
    const volume = draft.get('volume', disk.volume)!
    if (!isReady(volume) || !isAttached(volume, disk.node)) return undefined
  }

  for (const { node } of disks) draft.touchNode(node)
  return [withImport(vm, { stage: 'Copying' })]
}

/**
 * Does the periodic work of an import, and updates its progress message. While Closing, it detaches
 * the volumes that their nodes have closed. In earlier stages, it attaches the volumes.
 */
function advance(draft: Draft, vm: ImportingVm, { meta }: Operation): void {
  const { disks, stage } = vm.diskImport
  if (stage === 'Closing') {
    for (const { isClosed, node, volume } of disks) {
      if (isClosed) detachFrom(draft, volume, node)
    }

    return recordProgress(draft, meta.name, { message: 'closing the volumes' })
  }

  const attachProblems = disks.map((disk) => tryAttach(draft, disk))
  const progress = awaitsCutover(vm)
    ? 'copied while the source runs; waiting for the cutover'
    : `copied ${formatSize(sumOverDisks(vm, 'copiedBytes'))} of ${formatSize(sumOverDisks(vm, 'sizeBytes'))}`

  recordProgress(draft, meta.name, { message: attachProblems.find(Boolean) ?? progress })
}

/**
 * Attaches an imported disk's volume on the node that writes the imported data. Returns undefined
 * once it is attached, or else the reason why that is not possible yet.
 */
function tryAttach(draft: Draft, { node, volume: name }: ImportedDisk): string | undefined {
  const volume = draft.get('volume', name)!
  if (isAttached(volume, node)) return undefined
  if (!isReady(volume)) return `waiting for the replicas of volume "${name}"`

  // `sharedMs: 0` requests an exclusive attachment, without dual-primary mode.
  const request = { stamp: draft.stamp, volume: name, node, sharedMs: 0, force: false }
  try {
    includeDecision(draft, (trial) =>
      decideAttachVolume(trial, { type: 'AttachVolume', ...request }),
    )

    return undefined
  } catch (error) {
    if (error instanceof KeelsonError) return error.message
    throw error
  }
}

/** Whether the writing node is online, has closed the imported volume, and no longer uses it. */
function isReleased(state: StateView, { isClosed, node, volume: name }: ImportedDisk): boolean {
  const volume = state.volumes.get(name)
  return !!isClosed && !!volume && isOnline(state, node) && !isUsedOn(volume, node)
}

/** Completes the import once the nodes have released all its volumes; undefined until then. */
function finish(draft: Draft, vm: ImportingVm): StepResult<ImportingVm> {
  if (!vm.diskImport.disks.every((disk) => isReleased(draft.state, disk))) return undefined

  // This stores the VM. The caller stores only a changed record, so return the original one.
  clearImportState(draft, vm)
  return [vm, `imported ${formatSize(sumOverDisks(vm, 'sizeBytes'))}`]
}

/** Removes the import's state from the VM and its volumes, which makes them usable. */
function clearImportState(draft: Draft, { diskImport, ...vm }: ImportingVm): void {
  const volumes = diskImport.disks.flatMap((disk) => draft.get('volume', disk.volume) ?? [])
  for (const volume of volumes) {
    const conditions = volume.status.conditions.filter(({ type }) => type !== RESTORING)
    putVolume(draft, withStatus(volume, { conditions }))
  }

  draft.put('virtualMachine', vm.meta.name, vm)
}
