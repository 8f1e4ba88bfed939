/**
 * The state machine of a reinstall, and of entering or leaving rescue mode.
 *
 *   Preparing   the image is written to a new volume, while the VM runs and can fail over
 *   Stopping    the VM is halted with its reservation, and its node releases the disks
 *
 * One transaction then switches the disks, deletes the volume that is left over and starts the VM.
 * Until then, a failure or cancellation leaves the VM's disks as they were.
 */
import { type Operation, subjectName, type Volume } from '@keelson/shared/model'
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
  dataReplicas,
  type Reinstall,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import { exceedsQuota } from '../../cluster/tenant/quota.ts'
import { isOnline } from '../../common/lookup.ts'
import { refusalOf } from '../../common/refuse.ts'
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

/**
 * Lists what a reinstall, rescue or unrescue waits for. Before it halts the VM, these are the image
 * copy, running migrations of the VM or its volumes, and the VM's node if it is offline. Afterward
 * it waits only for the guest to stop.
 */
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

/** The running operation that writes the image to the new boot volume, if there is one. */
function imageCopyOf(state: StateView, { goal }: BootChange): Operation | undefined {
  if (goal.type === 'Unrescue') return undefined
  return state.runningOperation('VolumeClone', `volume/${goal.volume.name}`)
}

/**
 * Why a running reinstall, rescue or unrescue can no longer complete, because the VM or its volumes
 * have changed since the request. Undefined if the operation can continue.
 */
function findObstacle(state: StateView, vm: VmRecord): string | undefined {
  const { bootChange, meta } = vm
  const { goal } = bootChange!
  if (meta.kubernetes) return 'Kubernetes has taken the VM over'
  if (goal.type === 'Unrescue') return undefined

  const { name } = goal.volume
  const newVolume = findByIdentity(state, goal.volume)
  if (!newVolume) return `volume ${name} was deleted`

  if (state.nodeIndex.vmsOf(name).size > 0 || newVolume.status.attachments?.length) {
    return `volume ${name} has been attached elsewhere`
  }

  const isUsable = dataReplicas(newVolume).some(
    ({ node, phase }) => phase === 'Ready' && isOnline(state, node),
  )
  // Having no usable replica is normal while the image is still being copied.
  if (!isUsable && !imageCopyOf(state, bootChange!)) return `volume ${name} has no usable replica`

  // Only a reinstall replaces the old boot volume.
  return goal.type === 'Rescue' ? undefined : whyOldVolumeBlocks(state, vm, goal, newVolume)
}

/** Why a change to the old boot volume keeps a reinstall from finishing; undefined if none does. */
function whyOldVolumeBlocks(
  state: StateView,
  vm: VmRecord,
  goal: Reinstall,
  newVolume: Volume,
): string | undefined {
  const { meta } = vm
  const { oldVolume } = goal
  const isOldVolumeAttached =
    findByIdentity(state, oldVolume) && state.nodeIndex.vmsOf(oldVolume.name).has(meta.name)
  if (!isOldVolumeAttached) return `volume ${oldVolume.name} was detached from the VM`

  // The reinstall was allowed to exceed the tenant's quota, because it would delete the old volume.
  // If that volume must now be kept, finishing would leave the tenant above its quota for good.
  const whyKept = goal.keepsOldVolume ? undefined : whyOldVolumeIsKept(state, vm, goal)
  if (whyKept === undefined || !exceedsQuota(state, newVolume)) return undefined
  return `the quota has no space for both boot volumes, and the old one must now stay (${whyKept})`
}

/**
 * Aborts a boot disk change before the VM is halted, if the change can no longer complete or a dry
 * run of the halt is refused. Returns undefined if the operation can continue.
 */
function failWhilePreparing(
  draft: Draft,
  vm: VmRecord,
  operation: Operation,
): StepResult<VmRecord> {
  const { stamp, state } = draft
  const problem =
    findObstacle(state, vm) ??
    refusalOf(() => haltWhenPrepared(createDraft(state, stamp), vm, operation))

  return problem === undefined ? undefined : abortBootChange(draft, vm, problem)
}

/**
 * Halts the VM once the boot disk change has nothing left to wait for, and records the power state
 * to restore later. Returns undefined until then. Raises if the VM could not start with the new
 * disk.
 */
function haltWhenPrepared(draft: Draft, vm: VmRecord, operation: Operation): StepResult<VmRecord> {
  if (waitingFor(draft.state, vm).length > 0) return undefined

  dryRunDiskSwitch(draft.state, draft.stamp, vm)

  // A VM with `bootChange` set refuses all spec updates, so remove the field for this update.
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

/**
 * Whether the disks can be switched: the node has removed the VM's libvirt domain, and no node uses
 * the outgoing volume (the old boot volume, or the rescue volume).
 */
function isReleased(state: StateView, vm: VmRecord): boolean {
  if (!hasLeftNode(state, vm)) return false

  const { rescue } = vm.status
  const { goal } = vm.bootChange!
  const outgoingVolume = goal.type === 'Reinstall' ? goal.oldVolume.name : rescue?.volume
  const volume = outgoingVolume === undefined ? undefined : state.volumes.get(outgoingVolume)

  // Do not wait for a volume that is shared with another VM, which may keep it open.
  if (!volume || state.nodeIndex.vmsOf(volume.meta.name).size > 1) return true
  return nodeUsingVolume(state, volume) === undefined
}

/**
 * Aborts a boot disk change after the VM was told to halt: if the change can no longer complete,
 * the disks are not released in time, or the VM could not start with the new disk. Returns
 * undefined if the operation can continue.
 */
function failWhileStopping(draft: Draft, vm: VmRecord): StepResult<VmRecord> {
  const { stamp, state } = draft
  const obstacle = findObstacle(state, vm)
  if (obstacle) return abortBootChange(draft, vm, obstacle)

  if (!isReleased(state, vm)) {
    const change = vm.bootChange!
    const hasTimedOut = stamp.now > change.halted!.at + graceMs(change) + NODE_TIMEOUT_MS
    return hasTimedOut ? abortBootChange(draft, vm, "the VM's disks are still in use") : undefined
  }

  const refusal = refusalOf(() => dryRunDiskSwitch(state, stamp, vm))
  if (refusal === undefined) return undefined
  return abortBootChange(draft, vm, `the VM could not start with the new disk: ${refusal}`)
}

/** Switches the disks and resumes the VM. Returns undefined while the disks are still in use. */
function finish(draft: Draft, vm: VmRecord): StepResult<VmRecord> {
  if (!isReleased(draft.state, vm)) return undefined

  const { message, power } = switchDisks(draft, vm)
  return endInterruption(draft, vm.meta.name, power, message)
}

function cancel(draft: Draft, vm: VmRecord): StepResult<VmRecord> {
  return abortBootChange(draft, vm, 'cancelled')
}

/** Aborts the boot disk change if a node that it waits for stays offline. */
function onNodeLost(draft: Draft, vm: VmRecord, loss: NodeLoss): Reaction<VmRecord> {
  // Deleting a node releases its VMs and volumes, so the operation will be able to continue.
  if (loss.cause === 'deleted') return { action: 'wait' }

  const [record, message] = abortBootChange(draft, vm, loss.message)
  return { action: 'fail', record, message }
}

/**
 * Gives up a boot disk change: cleans up the new volume, and, if the change has already stopped
 * the VM, returns it to its earlier power state. Returns the VM and the operation's final message.
 */
function abortBootChange(draft: Draft, vm: VmRecord, problem: string): readonly [VmRecord, string] {
  const { halted } = vm.bootChange!
  const unchanged = withoutBootChange(vm)
  draft.put('virtualMachine', vm.meta.name, unchanged)

  const message = `${problem}; ${cleanUpNewVolume(draft, vm)}`
  return halted
    ? endInterruption(draft, vm.meta.name, halted.before, message)
    : [unchanged, message]
}

/** Deletes the new volume, and describes the outcome. */
function cleanUpNewVolume(draft: Draft, { bootChange }: VmRecord): string {
  const { goal } = bootChange!
  if (goal.type === 'Unrescue' || !findByIdentity(draft.state, goal.volume)) return UNCHANGED

  discardVolume(draft, goal.volume.name)
  return UNCHANGED
}
