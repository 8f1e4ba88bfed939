/** Checks whether and where an unreplicated volume can move. It is unusable while it is copied. */
import { isPersistentVolume, type Replica, type Volume } from '@keelson/shared/model'
import {
  compileVm,
  demandOfVm,
  fleetView,
  rescheduleVmOn,
  type VmPlacement,
} from '../../../placement/index.ts'
import type { Draft, StateView, VmRecord } from '../../../state/index.ts'
import { refuseVolume, refuseVolumeInUse } from '../../common/refuse.ts'
import { isAtRest } from '../../common/vm-holds.ts'
import { snapshotsOn } from './snapshot-copies.ts'
import { transferProblem } from './transfer.ts'

/** Raises FAILED_PRECONDITION unless the volume can be taken offline and copied. */
export function requireOfflineMove(
  state: StateView,
  volume: Volume,
  { message, node, phase }: Replica,
  isTargetNamed: boolean,
): void {
  const { name } = volume.meta
  const problem = transferProblem(state, node)
  if (problem !== undefined) refuseVolume(volume, `is not replicated and cannot move: ${problem}`)

  if (phase !== 'Ready') {
    refuseVolume(volume, `cannot move: its only replica is ${phase}${message && `, ${message}`}`)
  }

  // A VM is no obstacle if it is on no node, or is stopped and can move along with its disks.
  for (const vm of vmsOf(state, volume)) {
    const { meta, spec, status } = vm
    if (status.node === '' || followsItsDisks(state, vm)) continue

    const stopCommand =
      spec.runPolicy === 'Manual'
        ? `keelson vm update ${meta.name} --run-policy halted`
        : `keelson vm stop ${meta.name}`

    refuseVolumeInUse(
      volume,
      `is not replicated, so it moves offline, but VM "${meta.name}" uses it`,
      `fix: ${stopCommand}, then try again`,
    )
  }

  // Kubernetes does not let the node affinity of a PersistentVolume change. So only a user who
  // names the target may move it, and not a drain or rebalance.
  if (isPersistentVolume(volume) && !isTargetNamed) {
    refuseVolume(
      volume,
      `is not replicated, and its PersistentVolume is bound to node ${node}`,
      `fix: keelson volume replica migrate ${name} --node ${node} --to NODE, then recreate the PersistentVolume with that node affinity`,
    )
  }
}

/** What the stopped VMs of a volume need from its new node in order to start there. */
export interface VmNeeds {
  /** Why they could not start on a node; undefined if they could. */
  problemOn(node: string): string | undefined
  /** Space for their other unreplicated disks in the same pool, which have to follow. */
  readonly followingBytes: number
}

/**
 * Collects what the VMs that use an unreplicated volume require of the node that it moves to. A VM
 * runs where its unreplicated disks are, so that node must suit the VM and all of those disks.
 */
export function vmNeeds(state: StateView, volume: Volume, source: Replica): VmNeeds {
  const view = fleetView(state)
  const checks: VmNeeds['problemOn'][] = []
  let followingBytes = 0

  for (const vm of vmsOf(state, volume)) {
    // Only a VM that is still being cloned has a `relocation`: a plan that has already chosen its
    // node and the pools of its disks. Such a VM adds no requirements.
    const hasPlannedPlacement = Boolean(vm.relocation)
    if (hasPlannedPlacement) continue

    // The VM's placement rules, evaluated without its volumes, must allow the node.
    const { name } = vm.meta
    const demand = { ...demandOfVm(vm), volumes: [] }
    const newVolumeNames: readonly string[] = []

    // The mask has one row per node: 1 if the node passes all the rules, and 0 if not.
    const { open: passesRulesByRow } = compileVm(view, vm.meta, demand, newVolumeNames).mask
    const isAllowed = (node: string) => passesRulesByRow[view.fleet.nodeRow(node)]
    checks.push((node) =>
      isAllowed(node) ? undefined : `the rules of VM "${name}" exclude ${node}`,
    )

    // A stopped VM that moves along with the volume also needs capacity there.
    if (followsItsDisks(state, vm)) {
      const problem = `VM "${name}" does not fit on`
      checks.push((node) => (placeStoppedVm(state, vm, node) ? undefined : `${problem} ${node}`))
    }

    // Another unreplicated disk of the VM dictates the target if it is already on another node. If
    // it is in the source pool, it will follow, and needs space for itself and its snapshots.
    for (const { otherVolume, replica } of otherUnreplicatedDisks(state, vm, volume)) {
      if (replica.node !== source.node) {
        const problem = `VM "${name}" has its disk "${otherVolume.meta.name}" on ${replica.node}`
        checks.push((node) => (node === replica.node ? undefined : problem))
      } else if (replica.pool === source.pool) {
        const snapshotCount = snapshotsOn(state, otherVolume, source.node).length
        followingBytes += otherVolume.spec.sizeBytes * (1 + snapshotCount)
      }
    }
  }

  return { followingBytes, problemOn: (node) => checks.map((check) => check(node)).find(Boolean) }
}

/**
 * The VM's volumes without DRBD, apart from `volume`, each with its replica. For a volume that is
 * moving, that is the replica on the target node, which is listed last.
 */
function otherUnreplicatedDisks(
  state: StateView,
  vm: VmRecord,
  volume: Volume,
): readonly { readonly otherVolume: Volume; readonly replica: Replica }[] {
  return vm.status.disks.flatMap((disk) => {
    const otherVolume = state.volumes.get(disk.volume)
    const replica = otherVolume?.status.replicas.findLast(({ phase }) => phase !== 'Deleting')
    if (disk.volume === volume.meta.name || !otherVolume || !replica) return []

    const usesDrbd = replica.drbdNodeId !== undefined
    return usesDrbd ? [] : [{ otherVolume, replica }]
  })
}

/**
 * Whether the VM is reassigned to another node when one of its unreplicated disks moves there. It
 * must be assigned to a node, be allowed to leave it, have no running guest, and have such a disk.
 */
export function followsItsDisks(state: StateView, vm: VmRecord): boolean {
  const { spec, status } = vm
  if (status.node === '' || spec.rules.pinned || spec.evictionPolicy === 'Block') return false

  return isAtRest(state, vm) && replicatedDisks(state, vm).length < status.disks.length
}

/**
 * Reassigns the stopped VMs of an unreplicated volume to the `node` that the volume moves to, and
 * reserves their capacity so that they can start there.
 */
export function moveHeldVms(draft: Draft, volume: Volume, node: string): void {
  for (const vm of vmsOf(draft.state, volume)) {
    const { meta, status } = vm
    if (status.node === node || !followsItsDisks(draft.state, vm)) continue

    const { reserved, standbyNode } = placeStoppedVm(draft.state, vm, node)!
    const placed = { ...status, node, reserved: reserved!, standbyNode }
    draft.put('virtualMachine', meta.name, { ...vm, status: placed })
    draft.event(
      'Normal',
      'VirtualMachineMoved',
      `vm/${meta.name}`,
      `from ${status.node} to ${node}`,
    )
  }
}

/**
 * The placement of a stopped VM on `node`; undefined if it does not fit there. Its unreplicated
 * disks are ignored, because they are about to move to that node.
 */
function placeStoppedVm(state: StateView, vm: VmRecord, node: string): VmPlacement | undefined {
  const demand = { ...demandOfVm(vm), volumes: replicatedDisks(state, vm) }
  const placement = rescheduleVmOn(state, vm.meta, demand, node, { explain: false })
  return placement.node === node ? placement : undefined
}

function replicatedDisks({ volumes }: StateView, { status }: VmRecord): string[] {
  return status.disks
    .map(({ volume }) => volume)
    .filter((name) =>
      volumes.get(name)?.status.replicas.some((replica) => replica.drbdNodeId !== undefined),
    )
}

function vmsOf(state: StateView, { meta }: Volume) {
  return [...state.nodeIndex.vmsOf(meta.name)]
    .sort()
    .map((name) => state.table('virtualMachine').get(name)!)
}
