/**
 * Finds what keeps a VM from running, whatever its owner has asked for. A held VM keeps its node
 * and its quota, so it can start when the hold ends. Anything that stops VMs adds a row here.
 */
import { KeelsonError, type Reason } from '@keelson/shared/errors'
import { needsLocalReplica, type Volume } from '@keelson/shared/model'
import { findConflict } from '../../operations/index.ts'
import {
  allowsRemoteAccess,
  dataReplicas,
  engineOf,
  isDisklessWriter,
  isReplicated,
  type StateView,
  suspensionOf,
  type VmRecord,
} from '../../state/index.ts'
import { assignmentRecordId } from './assignment.ts'
import { isShutDown } from './lookup.ts'
import { findPartialRestore } from './partial-restore.ts'

/** Tenants read these texts, so they name no node. */
interface HoldCause {
  readonly message: string
  /** What ends the hold; empty if it ends by itself. */
  readonly remedy: string
}

interface HoldRule {
  find(state: StateView, vm: VmRecord): HoldCause | undefined
  /** The VM is removed from its node. The owners of the other holds keep it stopped themselves. */
  readonly withholds?: true
  /** The error reason for a start. Such a hold never ends by itself, so none is queued. */
  readonly startRefusal?: Reason
}

/** If several apply, the first is shown. */
const RULES = {
  Suspension: { find: bySuspension, withholds: true, startRefusal: 'suspended' },
  Shutdown: { find: byShutdown, withholds: true, startRefusal: 'shut-down' },
  Reinstall: { find: byReinstall },
  Rescue: { find: byRescue },
  Rollback: { find: (_, { status }) => status.rollback && passing('it is being rolled back') },
  Clone: { find: (_, { relocation }) => relocation && passing('it is still being cloned') },
  PartialRestore: { find: byPartialRestore, withholds: true, startRefusal: 'partly-restored' },
  DiskOperation: { find: byDiskOperation, withholds: true },
  DisksElsewhere: { find: byUnreachableDisk, withholds: true },
} satisfies Record<string, HoldRule>

/** What can hold a VM. It is the reason of the VM's condition `Held`. */
export type VmHoldKind = keyof typeof RULES

/** Every kind of hold. */
export const VM_HOLDS = Object.keys(RULES) as readonly VmHoldKind[]

/** Why a VM cannot run now. */
export interface VmHold extends HoldCause {
  readonly kind: VmHoldKind
}

/** The hold on a VM, even if it is halted anyway. `vmRunState` also considers the run policy. */
export function findVmHold(state: StateView, vm: VmRecord): VmHold | undefined {
  for (const kind of VM_HOLDS) {
    const cause = ruleOf(kind).find(state, vm)
    if (cause) return { kind, ...cause }
  }

  return undefined
}

/** Whether this hold applies, even behind another one. */
export function hasVmHold(state: StateView, vm: VmRecord, kind: VmHoldKind): boolean {
  return ruleOf(kind).find(state, vm) !== undefined
}

/** Whether a hold keeps the VM out of its node's desired state. */
export function isWithheld(state: StateView, vm: VmRecord): boolean {
  const hold = findVmHold(state, vm)

  // It runs on until the VMs that start after it have stopped, which ends its turn.
  if (hold?.kind === 'Shutdown' && vm.startTurn) return false
  return hold !== undefined && ruleOf(hold.kind).withholds === true
}

/**
 * Whether no guest uses the VM's disks, and none can start while an operation claims them: the VM
 * is halted, or it is withheld and its node has confirmed its removal.
 */
export function isAtRest(state: StateView, vm: VmRecord): boolean {
  const { bootChange, meta, spec, status } = vm
  if (status.node === '') return spec.runPolicy === 'Halted'

  // These operations are about to change the disks themselves.
  if (bootChange?.halted || status.rollback) return false

  const assignment = assignmentRecordId(status.node, { kind: 'machine', name: meta.name })
  return isParked(state, vm) && isWithheld(state, vm) && !state.table('hostItem').has(assignment)
}

/** Whether a node has the VM, or is about to get it, so that its guest may have the disks open. */
export function mayUseDisks(state: StateView, vm: VmRecord): boolean {
  return vm.status.node !== '' && !isAtRest(state, vm)
}

/** Raises FAILED_PRECONDITION if a start would do nothing until someone ends the hold. */
export function requireStartable(state: StateView, vm: VmRecord, problem = 'cannot start'): void {
  const hold = findVmHold(state, { ...vm, spec: { ...vm.spec, runPolicy: 'Always' } })
  const reason = hold && ruleOf(hold.kind).startRefusal
  if (!hold || reason === undefined) return

  const message = `VM "${vm.meta.name}" ${problem}: ${hold.message}`
  throw new KeelsonError('FAILED_PRECONDITION', message, { reason, details: [hold.remedy] })
}

/** Whether the VM could use the volume from that node. */
export function canReachVolume(
  state: StateView,
  { spec }: VmRecord,
  volume: Volume,
  node: string,
): boolean {
  const replicas = dataReplicas(volume)
  // For a lost volume, no other node would be any better.
  if (replicas.length === 0 || replicas.some((one) => one.node === node)) return true

  return (
    isReplicated(volume) &&
    (allowsRemoteAccess(state, volume.spec.storageClass) || isDisklessWriter(volume, node)) &&
    spec.volumeLocality !== 'Required' &&
    !needsLocalReplica(state.nodes.get(node))
  )
}

/** A disk that the VM cannot use from that node. */
export function findUnreachableDisk(
  state: StateView,
  vm: VmRecord,
  node: string,
): Volume | undefined {
  return vm.status.disks
    .flatMap(({ volume }) => state.volumes.get(volume) ?? [])
    .find((volume) => !canReachVolume(state, vm, volume, node))
}

/** Whether the VM's engine stops it for a suspension. Third-party engines do not. */
export function obeysSuspension(state: StateView, vm: VmRecord): boolean {
  return ['libvirt', 'KubeVirt'].includes(engineOf(state, vm))
}

function ruleOf(kind: VmHoldKind): HoldRule {
  return RULES[kind]
}

function passing(message: string): HoldCause {
  return { message, remedy: '' }
}

/** A libvirt VM that has a reservation, but is known to be stopped and has no domain. */
function isParked(state: StateView, vm: VmRecord): boolean {
  const { engine, node, phase } = vm.status
  return node !== '' && !engine && phase === 'Stopped' && engineOf(state, vm) === 'libvirt'
}

function bySuspension(state: StateView, vm: VmRecord): HoldCause | undefined {
  const suspension = suspensionOf(state, vm.meta.tenant)
  if (!suspension?.stopVms || !obeysSuspension(state, vm) || hasEnded(vm)) return undefined

  const { reason, tenant } = suspension
  return {
    message: `tenant "${tenant}" is suspended${reason && ` (${reason})`}`,
    remedy: `an administrator can end this: keelson tenant resume ${tenant}`,
  }
}

/** Only its node knows that the guest has ended. If the VM left, it would later run again. */
function hasEnded({ spec: { runPolicy }, status: { engine } }: VmRecord): boolean {
  if (runPolicy === 'Always') return false
  return (
    engine?.phase === 'Stopped' || (engine?.phase === 'Failed' && runPolicy !== 'RerunOnFailure')
  )
}

function byShutdown(state: StateView, vm: VmRecord): HoldCause | undefined {
  if (!isShutDown(state) || engineOf(state, vm) !== 'libvirt') return undefined

  return {
    message: 'the cluster is shut down',
    remedy: 'an administrator can end this: keelson cluster start',
  }
}

function byReinstall(_: StateView, { bootChange }: VmRecord): HoldCause | undefined {
  if (!bootChange?.halted || bootChange.goal.type !== 'Reinstall') return undefined
  return passing('it is being reinstalled')
}

function byRescue(_: StateView, { bootChange }: VmRecord): HoldCause | undefined {
  if (!bootChange?.halted || bootChange.goal.type === 'Reinstall') return undefined
  return passing(`it is ${bootChange.goal.type === 'Rescue' ? 'entering' : 'leaving'} rescue mode`)
}

/** This never stops a guest, which may have been given such a volume in order to salvage files. */
function byPartialRestore(state: StateView, { meta, status }: VmRecord): HoldCause | undefined {
  if (status.engine && status.node !== '') return undefined

  for (const disk of status.disks) {
    const volume = state.volumes.get(disk.volume)
    const mark = volume && findPartialRestore(volume)
    if (!mark) continue

    return {
      message: `a failed restore has partly overwritten its disk "${disk.name}"`,
      remedy: `${mark.message}: run keelson vm rollback ${meta.name} SNAPSHOT, or keelson backup restore BACKUP --in-place, or remove the disk`,
    }
  }

  return undefined
}

/** Offline work that began during another hold outlasts it. This never stops a running guest. */
function byDiskOperation(state: StateView, vm: VmRecord): HoldCause | undefined {
  if (!isParked(state, vm)) return undefined

  for (const { name, volume } of vm.status.disks) {
    const subject = `volume/${volume}`
    const claim = findConflict(state, subject, 'start-vm') ?? findConflict(state, subject, 'open')
    if (claim) return passing(`operation ${claim.operation.meta.name} works on its disk "${name}"`)
  }

  return undefined
}

function byUnreachableDisk(state: StateView, vm: VmRecord): HoldCause | undefined {
  const volume = isParked(state, vm) && findUnreachableDisk(state, vm, vm.status.node)
  if (!volume) return undefined

  return {
    message: `its volume "${volume.meta.name}" is on another node`,
    remedy:
      "an administrator can move the volume to the VM's node with keelson volume replica migrate",
  }
}
