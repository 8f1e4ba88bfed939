/**
 * The state machine of a reinstall, and of entering or leaving rescue mode.
 *
 *   Preparing   the image is written to a new volume, while the VM runs and can fail over
 *   Stopping    the VM is halted with its reservation, and its node releases the disks
 *
 * One transaction then switches the disks, deletes the volume that is left over and starts the VM.
 * Until then, a failure or cancellation leaves the VM's disks as they were.
 */
import { type Operation, subjectName } from '@keelson/shared/model'
import {
  type Claim,
  type NodeLoss,
  type OperationType,
  type Reaction,
  recordProgress,
  type StepResult,
  type Wait,
  waitsOfChild,
} from '../../../operations/index.ts'
import {
  type BootChange,
  createDraft,
  type Draft,
  type OperationRecord,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import { exceedsQuota } from '../../cluster/tenant/quota.ts'
import { isOnline } from '../../common/lookup.ts'
import { refusalOf } from '../../common/refuse.ts'
import { dataReplicas } from '../../storage/replica/preconditions.ts'
import { nodeUsingVolume } from '../../storage/snapshot/rollback.ts'
import { endInterruption, hasLeftNode, updateKeepingNode } from '../vm/interruption.ts'
import { powerStateOf } from '../vm/phase.ts'
import { withoutBootChange } from './power.ts'
import { dryRunDiskSwitch, switchDisks } from './switch.ts'
import { discardVolume, findByIdentity, whyOldVolumeIsKept } from './volumes.ts'

type BootOperation = OperationType<VmRecord, 'Preparing' | 'Stopping'>

/** How long a node may take, on top of a requested grace period. */
const NODE_TIMEOUT_MS = 600_000

const UNCHANGED = 'no disk was changed'

const DESCRIPTIONS: Readonly<Record<BootChange['goal']['type'], string>> = {
  Reinstall: 'it is being reinstalled',
  Rescue: 'it is entering rescue mode',
  Unrescue: 'it is leaving rescue mode',
}

export const vmReinstall: BootOperation = {
  kind: 'VirtualMachineReinstall',
  find: (draft, operation) => draft.get('virtualMachine', subjectName(operation)),
  put: (draft, vm) => draft.put('virtualMachine', vm.meta.name, vm),
  stageOf: ({ bootChange }) => (bootChange?.halted ? 'Stopping' : 'Preparing'),
  stages: {
    Preparing: { Failed: failWhilePreparing, Stopping: haltWhenPrepared, Cancelled: cancel },
    Stopping: { Failed: failWhileStopping, Succeeded: finish, Cancelled: cancel },
  },
  claims({ bootChange, meta }) {
    if (!bootChange) return []

    const activity = bootChange.halted ? 'switching-boot-disk' : 'preparing-boot-disk'
    const description = DESCRIPTIONS[bootChange.goal.type]
    const vmClaim: Claim = { subject: `vm/${meta.name}`, activity, description }
    if (bootChange.goal.type === 'Unrescue') return [vmClaim]

    const volumeClaim: Claim = {
      subject: `volume/${bootChange.goal.volume.name}`,
      activity: 'awaiting-switch',
      description: `it is the new boot disk of VM "${meta.name}"`,
    }

    return [vmClaim, volumeClaim]
  },
  waitingFor,
  onNodeLost: { Preparing: onNodeLost, Stopping: onNodeLost },
  nodeTimeoutMs: () => NODE_TIMEOUT_MS,
  blocksWorkload: true,
}

/** Enters or leaves rescue mode. */
export const vmRescue: BootOperation = { ...vmReinstall, kind: 'VirtualMachineRescue' }

function waitingFor(state: StateView, { bootChange, meta, status }: VmRecord): readonly Wait[] {
  const { lastNode = '', node } = status
  if (!bootChange) return []

  if (bootChange.halted) {
    const reason = 'the VM to stop and release its disks'
    return [{ reason, node: node || lastNode, expectedMs: graceMs(bootChange) }]
  }

  return [
    ...waitsOfChild(imageCopyOf(state, bootChange)),
    ...waitsOfChild(state.runningOperation('VirtualMachineMove', `vm/${meta.name}`)),
    ...status.disks.flatMap(({ volume }) =>
      waitsOfChild(state.runningOperation('VolumeMigration', `volume/${volume}`)),
    ),
    ...(node === '' || isOnline(state, node) ? [] : [{ reason: "the VM's node", node }]),
  ]
}

function graceMs({ graceSeconds = 0 }: BootChange): number {
  return graceSeconds * 1_000
}

function imageCopyOf(state: StateView, { goal }: BootChange): Operation | undefined {
  if (goal.type === 'Unrescue') return undefined
  return state.runningOperation('VolumeClone', `volume/${goal.volume.name}`)
}

/** Why the new volume cannot become the boot disk any more. */
function findObstacle(state: StateView, vm: VmRecord): string | undefined {
  const { bootChange, meta } = vm
  const { goal } = bootChange!
  if (meta.kubernetes) return 'Kubernetes has taken the VM over'
  if (goal.type === 'Unrescue') return undefined

  const { name } = goal.volume
  const volume = findByIdentity(state, goal.volume)
  if (!volume) return `volume ${name} was deleted`

  if (state.nodeIndex.vmsOf(name).size > 0 || volume.status.attachments?.length) {
    return `volume ${name} has been attached elsewhere`
  }

  const isUsable = dataReplicas(volume).some(
    ({ node, phase }) => phase === 'Ready' && isOnline(state, node),
  )
  if (!isUsable && !imageCopyOf(state, bootChange!)) return `volume ${name} has no usable replica`
  if (goal.type === 'Rescue') return undefined

  const { oldVolume } = goal
  const isAttached =
    findByIdentity(state, oldVolume) && state.nodeIndex.vmsOf(oldVolume.name).has(meta.name)
  if (!isAttached) return `volume ${oldVolume.name} was detached from the VM`

  // The new volume could exceed the quota only because the old one was to be deleted.
  const whyKept = goal.keepsOldVolume ? undefined : whyOldVolumeIsKept(state, vm, goal)
  if (whyKept === undefined || !exceedsQuota(state, volume)) return undefined
  return `the quota has no space for both boot volumes, and the old one must now stay (${whyKept})`
}

function failWhilePreparing(
  draft: Draft,
  vm: VmRecord,
  operation: Operation,
): StepResult<VmRecord> {
  const { stamp, state } = draft
  const problem =
    findObstacle(state, vm) ??
    refusalOf(() => haltWhenPrepared(createDraft(state, stamp), vm, operation))

  return problem === undefined ? undefined : undo(draft, vm, problem)
}

function haltWhenPrepared(draft: Draft, vm: VmRecord, operation: Operation): StepResult<VmRecord> {
  if (waitingFor(draft.state, vm).length > 0) return undefined

  dryRunDiskSwitch(draft.state, draft.stamp, vm)

  const { name } = vm.meta
  const change = vm.bootChange!
  draft.put('virtualMachine', name, withoutBootChange(vm))

  const stopping = updateKeepingNode(draft, name, {
    runPolicy: 'Halted',
    graceSeconds: change.graceSeconds,
  })

  const halted = { at: draft.stamp.now, before: powerStateOf(vm) }
  recordProgress(draft, operation.meta.name, { message: 'stopping the VM', progressPercent: 70 })
  return [{ ...stopping, bootChange: { ...change, halted } }]
}

/** Whether the node has removed the domain, and has closed the volume that the VM gives up. */
function isReleased(state: StateView, vm: VmRecord): boolean {
  if (!hasLeftNode(state, vm)) return false

  const { rescue } = vm.status
  const { goal } = vm.bootChange!
  const outgoingVolume = goal.type === 'Reinstall' ? goal.oldVolume.name : rescue?.volume
  const volume = outgoingVolume === undefined ? undefined : state.volumes.get(outgoingVolume)
  if (!volume || state.nodeIndex.vmsOf(volume.meta.name).size > 1) return true
  return nodeUsingVolume(state, volume) === undefined
}

function failWhileStopping(
  draft: Draft,
  vm: VmRecord,
  operation: OperationRecord,
): StepResult<VmRecord> {
  const { stamp, state } = draft
  const obstacle = findObstacle(state, vm)
  if (obstacle) return undo(draft, vm, obstacle)

  if (!isReleased(state, vm)) {
    // After a restore of the cluster state, the elapsed time does not show that the guest is stuck.
    if (operation.isRestored) return undefined

    const change = vm.bootChange!
    const hasTimedOut = stamp.now > change.halted!.at + graceMs(change) + NODE_TIMEOUT_MS
    return hasTimedOut ? undo(draft, vm, "the VM's disks are still in use") : undefined
  }

  const refusal = refusalOf(() => dryRunDiskSwitch(state, stamp, vm))
  if (refusal === undefined) return undefined
  return undo(draft, vm, `the VM could not start with the new disk: ${refusal}`)
}

function finish(draft: Draft, vm: VmRecord): StepResult<VmRecord> {
  if (!isReleased(draft.state, vm)) return undefined

  const { message, power } = switchDisks(draft, vm)
  return endInterruption(draft, vm.meta.name, power, message)
}

function cancel(draft: Draft, vm: VmRecord): StepResult<VmRecord> {
  return undo(draft, vm, 'cancelled')
}

function onNodeLost(draft: Draft, vm: VmRecord, loss: NodeLoss): Reaction<VmRecord> {
  // Deleting the node releases the VM and its disks.
  if (loss.cause === 'deleted') return { action: 'wait' }

  const [record, message] = undo(draft, vm, loss.message)
  return { action: 'fail', record, message }
}

function undo(draft: Draft, vm: VmRecord, problem: string): readonly [VmRecord, string] {
  const { halted } = vm.bootChange!
  const unchanged = withoutBootChange(vm)
  draft.put('virtualMachine', vm.meta.name, unchanged)

  const message = `${problem}; ${cleanUpNewVolume(draft, vm)}`
  return halted
    ? endInterruption(draft, vm.meta.name, halted.before, message)
    : [unchanged, message]
}

/** Deletes the new volume if the VM cannot have used it, and describes the outcome. */
function cleanUpNewVolume(draft: Draft, { bootChange, meta }: VmRecord): string {
  const { goal } = bootChange!
  if (goal.type === 'Unrescue' || !findByIdentity(draft.state, goal.volume)) return UNCHANGED

  const reinstall: OperationRecord | undefined = draft.state.runningOperation(
    'VirtualMachineReinstall',
    `vm/${meta.name}`,
  )
  if (reinstall?.isRestored) {
    return `volume ${goal.volume.name} is kept, because the VM may have used it since the backup`
  }

  discardVolume(draft, goal.volume.name)
  return UNCHANGED
}
