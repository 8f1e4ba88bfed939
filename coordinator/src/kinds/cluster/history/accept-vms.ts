/**
 * Brings the records of VMs in line with the nodes. A guest keeps running if its record describes
 * it. Any other is shut down, and its VM stays halted until somebody starts it.
 */
import { type StateDifference, sameData } from '@keelson/shared/model'
import { failOperations } from '../../../operations/index.ts'
import {
  createGrouping,
  type Draft,
  engineOf,
  isReplicated,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import { INTERRUPTED } from '../../backups/backup-job/interrupted.ts'
import { type AssignmentRecord, assignmentRecordId } from '../../common/assignment.ts'
import { DATA_FOREIGN, hasCondition } from '../../storage/replica/conditions.ts'
import { findReplica } from '../../storage/replica/status.ts'
import { desiredVmSpec } from '../../vms/vm/desired-item.ts'
import { LIBVIRT } from '../../vms/vm/libvirt.ts'
import { recordPreviousHolder } from '../../vms/vm/live-migration.ts'
import { withoutTarget } from '../../vms/vm/migration.ts'
import { needsPlacement } from '../../vms/vm/phase.ts'
import { tryPlaceVmOnNode, withoutPlacement, withPlacement } from '../../vms/vm/place.ts'
import { statusForRunPolicy } from '../../vms/vm/power.ts'
import { reservationFromSpec } from '../../vms/vm/reservation.ts'
import { isInDoubt } from './compare-replicas.ts'
import type { FoundGuest, Survey } from './survey.ts'

const vmsByUid = createGrouping(({ meta }: VmRecord) => meta.uid)

/**
 * Orders the removal of each guest that its node is not on record as having. No other node starts
 * the VM before that is confirmed. `acceptVm` withdraws the order for the guest that stays.
 */
export function acceptGuests(draft: Draft, survey: Survey, uid: string): StateDifference[] {
  const [vm] = vmsByUid(draft.state.virtualMachines, uid)
  const differences: StateDifference[] = []

  for (const guest of survey.guests.get(uid) ?? []) {
    const { node } = guest
    if (!survey.doubted.has(node)) continue

    const recorded = vm && findAssignment(draft, node, vm.meta.name)
    const name = vm && (recorded?.uid ?? uid) === uid ? vm.meta.name : uid

    // A node that runs the guest was not outvoted, whatever the record says.
    const isLeaving = recorded?.uid === uid ? recorded.isLeaving : true
    assign(draft, { name, node, uid, isLeaving })
    if (vm) continue

    differences.push({
      subject: `vm/${guest.name}`,
      found: `${node} has it, but the cluster state lacks it`,
      outcome: 'it is shut down, and its disks stay',
    })
  }

  return differences
}

function findAssignment(draft: Draft, node: string, name: string): AssignmentRecord | undefined {
  return draft.get('hostItem', assignmentRecordId(node, { kind: 'machine', name }))
}

function assign(
  draft: Draft,
  fields: Pick<AssignmentRecord, 'name' | 'node' | 'uid' | 'isLeaving'>,
): void {
  const { isLeaving, node } = fields
  const removalId = (draft.state.generations.get(node)?.generation ?? 0) + 1
  const unknown = { kind: 'machine', told: '', phase: 'Pending', message: '' } as const
  const assignment = { ...fields, ...unknown, ...(isLeaving && { removalId }) }

  draft.put('hostItem', assignmentRecordId(node, assignment), assignment)
  draft.touchNode(node)
}

export function acceptVm(draft: Draft, survey: Survey, name: string): StateDifference[] {
  const { state } = draft
  const { foundGuest, recovery, ...vm } = draft.get('virtualMachine', name)!
  if (foundGuest || recovery) draft.put('virtualMachine', name, vm)

  const guests = survey.guests.get(vm.meta.uid) ?? []
  const hasLostDisk = disksOf(state, vm).some((volume) => hasCondition(volume, DATA_FOREIGN))
  if (!hasLostDisk && !mayDiffer(state, survey, vm, guests)) {
    const assignment = findAssignment(draft, vm.status.node, name)
    if (assignment && guests.length > 0) recordPreviousHolder(draft, assignment)
    return []
  }

  if (isBusy(state, vm)) return [halt(draft, vm, guests, 'an operation was working on it')]

  // Kubernetes knows where its guests run, and reports that.
  if (engineOf(state, vm) !== LIBVIRT) return []

  const isAssigned = findAssignment(draft, vm.status.node, name) !== undefined
  if (guests.length === 0 && !isAssigned && !(hasLostDisk && needsPlacement(vm.spec))) return []
  if (hasLostDisk) return [halt(draft, vm, guests, 'the data of a disk becomes foreign')]
  if (!needsPlacement(vm.spec)) return [halt(draft, vm, guests, 'it was stopped')]

  const [guest, second] = foundGuest ? [] : guests.filter((one) => fits(state, vm, one))
  const runsElsewhere = guests.some((other) => other !== guest && other.isRunning)
  if (guest && !second && (guest.isRunning || !runsElsewhere)) return keep(draft, vm, guest)

  const found = guests.length > 0 ? 'its guest has other devices or nodes' : 'no node runs it'
  return [halt(draft, vm, guests, found)]
}

function disksOf(state: StateView, { status }: VmRecord) {
  return status.disks.flatMap(({ volume }) => state.volumes.get(volume) ?? [])
}

function mayDiffer(
  state: StateView,
  survey: Survey,
  vm: VmRecord,
  guests: readonly FoundGuest[],
): boolean {
  const { node, targetNode } = vm.status
  if (!survey.isStateOld) return survey.doubted.has(node) && !survey.absent.has(node)

  const nodes = [node, targetNode, ...guests.map((guest) => guest.node)]
  return (
    nodes.some((one) => survey.doubted.has(one)) ||
    disksOf(state, vm).some((volume) => isInDoubt(survey, volume))
  )
}

function isBusy(state: StateView, { meta }: VmRecord): boolean {
  const hasOperation = state
    .runningOperations()
    .some(({ subject }) => subject === `vm/${meta.name}`)

  return hasOperation || meta.deletionRequestedAt !== undefined
}

/** Whether the guest has the recorded devices, on the node that may write to its disks. */
function fits(state: StateView, vm: VmRecord, guest: FoundGuest): boolean {
  const { node } = guest
  const { disks, interfaces } = desiredVmSpec(state, vm, node)
  const hasSameDevices = sameData(
    [guest.volumes, guest.macAddresses],
    [disks.map(({ volume }) => volume), interfaces.map(({ macAddress }) => macAddress)],
  )

  const hasDisks = disksOf(state, vm).every((volume) => {
    if (!isReplicated(volume)) return findReplica(volume, node) !== undefined

    const [attachment] = volume.status.attachments ?? []
    return attachment ? attachment.node === node : !guest.isRunning
  })

  return guest.isSettled && hasSameDevices && hasDisks
}

function keep(draft: Draft, vm: VmRecord, guest: FoundGuest): StateDifference[] {
  const { stamp, state } = draft
  const { name, uid } = vm.meta
  const { isRunning, node, starts } = guest
  const from = vm.status.node

  assign(draft, { name, node, uid, isLeaving: false })
  recordPreviousHolder(draft, findAssignment(draft, node, name)!)

  // A higher count would restart the guest, and a lower one would swallow the next restarts.
  const power = { starts, ...(vm.spec.runPolicy === 'Manual' && { poweredOn: isRunning }) }
  const status = { ...vm.status, ...power }
  if (node === from) {
    draft.put('virtualMachine', name, { ...vm, status })
    return []
  }

  const phase = isRunning ? 'Running' : 'Starting'
  const engine = { name: LIBVIRT, phase, node, message: '', addresses: [] } as const
  const moved = { ...vm, status: { ...status, engine } }

  // The guest is there already, even if the scheduler would refuse it.
  const placement = tryPlaceVmOnNode(state, moved, node) ?? {
    node,
    reserved: reservationFromSpec(state, moved),
    standbyNode: '',
  }

  draft.put('virtualMachine', name, withPlacement(state, moved, placement, stamp.now))

  const found = `it is on ${node} instead of ${from || 'no node'}`
  return [{ subject: `vm/${name}`, found, outcome: 'its record follows' }]
}

/** The nodes that are on record as having the VM are told to remove it, as after any stop. */
function halt(
  draft: Draft,
  before: VmRecord,
  guests: readonly FoundGuest[],
  found: string,
): StateDifference {
  const subject = `vm/${before.meta.name}`
  failOperations(draft, subject, INTERRUPTED)

  const idle: VmRecord = withoutTarget(before)
  const { bootChange: _boot, diskImport: _import, relocation: _relocation, ...vm } = idle
  const { deletionRequestedAt: _deletion, ...meta } = vm.meta
  const spec = { ...vm.spec, runPolicy: 'Halted' as const }
  const { engine: _engine, rollback: _rollback, ...status } = statusForRunPolicy(vm, spec)
  const starts = Math.max(status.starts ?? 0, ...guests.map((guest) => guest.starts))

  const halted = {
    ...vm,
    meta: { ...meta, generation: meta.generation + 1 },
    spec,
    status: { ...status, starts },
  }

  draft.put('virtualMachine', meta.name, withoutPlacement(draft.state, halted, draft.stamp.now))

  const running = guests.filter(({ isRunning }) => isRunning).map(({ node }) => node)
  const shutdown = running.length > 0 ? `it is shut down on ${running.join(' and ')}, and` : 'it'
  return { subject, found, outcome: `${shutdown} stays halted until it is started` }
}
