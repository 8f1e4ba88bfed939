/**
 * Moves replicas until the volumes that are used together have nodes in common. With local access,
 * or without replication, a VM or pod can run and fail over only on such nodes.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { type VirtualMachine, VOLUME_GROUP_LABEL, type Volume } from '@keelson/shared/model'
import { demandOfVm, rescheduleFailedVm } from '../../../placement/index.ts'
import {
  commonNodes,
  companionsOf,
  createSelection,
  type Draft,
  futureReplicaNodes,
  isReplicated,
  replicaNodes,
  type StateView,
} from '../../../state/index.ts'
import { isOnline, isShutDown } from '../../common/lookup.ts'
import { canReachVolume, findUnreachableDisk, findVmHold } from '../../common/vm-holds.ts'
import { replicationSettings } from '../replication/settings.ts'
import { expendableNodes, type PlannedMove, planFirstMove } from './follow.ts'
import { moveReplica } from './move-start.ts'
import { isUsedOn } from './unreachable-node.ts'

/** One node to run on, and one to fail over to. */
const NEEDED_NODES = 2

/** The volumes that lack a replica on a node where they, or their companions, are needed. */
export function volumesToGather(state: StateView): readonly string[] {
  return volumesToCheck(state)
    .filter((volume) => needsGathering(state, volume))
    .map(({ meta }) => meta.name)
}

/** The volumes that belong to a group, or to a VM that is not settled. */
export function volumesToCheck(state: StateView): readonly Volume[] {
  const disks = [...state.virtualMachines.values()]
    .filter((vm) => !isSettled(state, vm))
    .flatMap(({ status }) => status.disks.flatMap(({ volume }) => state.volumes.get(volume) ?? []))

  return [...new Set([...disks, ...groupedVolumes(state.volumes)])].filter(
    (volume) => volume.meta.deletionRequestedAt === undefined,
  )
}

/** By VM record, the volume records with which it was last found to be settled. */
const settledWith = new WeakMap<VirtualMachine, readonly (Volume | undefined)[]>()

/** Whether the VM's volumes share enough nodes, among them its own. Nearly all VMs stay so. */
function isSettled({ volumes: table }: StateView, vm: VirtualMachine): boolean {
  const { disks, node } = vm.status
  const isUnchanged = settledWith.get(vm)?.every((one, at) => one === table.get(disks[at]!.volume))
  if (isUnchanged) return true

  const records = disks.map(({ volume }) => table.get(volume))
  const volumes = records.filter((volume) => volume !== undefined)
  const isBeside = volumes.every((volume) => node === '' || replicaNodes(volume).includes(node))
  if (!isBeside || shareTooFewNodes(volumes)) return false

  settledWith.set(vm, records)
  return true
}

function shareTooFewNodes(volumes: readonly Volume[]): boolean {
  const possible = Math.min(NEEDED_NODES, ...volumes.map((one) => futureReplicaNodes(one).length))
  return volumes.length > 1 && commonNodes(volumes, futureReplicaNodes).length < possible
}

const groupedVolumes = createSelection(({ meta }: Volume) => VOLUME_GROUP_LABEL in meta.labels)

/** Whether `gather` would try to move a replica of the volume. */
export function needsGathering(state: StateView, volume: Volume): boolean {
  if (volume.status.move || isShutDown(state)) return false
  if (nodeAwaiting(state, volume) !== undefined) return true
  if (!isScattered(state, volume) || !replicationSettings(state).heal) return false

  // These move a VM's volumes one after the other, and are not to be undone halfway.
  const volumes = [volume, ...companionsOf(state, volume)]
  return !(
    volumes.some((one) => one.status.move || one.status.migration || nodeAwaiting(state, one)) ||
    vmsOf(state, volume).some(({ status }) => status.targetNode !== '') ||
    isRearranging(state)
  )
}

function isRearranging(state: StateView): boolean {
  return state
    .runningOperations()
    .some(({ kind }) => /^(Rebalance|NodeDrain|PoolDrain)$/.test(kind))
}

/** Whether the volume and its companions have too few common nodes for a failover. */
export function isScattered(state: StateView, volume: Volume): boolean {
  return shareTooFewNodes([volume, ...companionsOf(state, volume)])
}

/** Starts the volume's move to the best node that can take all of its companions too, if any. */
export function gather(draft: Draft, volume: Volume): void {
  const volumes = [volume, ...companionsOf(draft.state, volume)]

  for (const node of destinationsOf(draft.state, volume)) {
    try {
      // Moving only some of the volumes there could make them follow each other forever.
      const lacking = volumes.filter((one) => !replicaNodes(one).includes(node))
      const moves = lacking
        .filter((one) => !one.status.move)
        .map((one) => planMove(draft, one, volumes, node))

      // The best node may need only the companions, which start their own moves.
      if (lacking[0] === volume) moveReplica(draft, moves[0]!.request)
      return
    } catch (error) {
      if (!(error instanceof KeelsonError)) throw error
    }
  }
}

function planMove(
  { stamp, state }: Draft,
  volume: Volume,
  volumes: readonly Volume[],
  toNode: string,
): PlannedMove {
  // A VM that waits for this replica matters more than a node that it could fail over to.
  const kept = nodeAwaiting(state, volume) === toNode ? [] : commonNodes(volumes)
  const routes = expendableNodes(state, volume)
    .filter((node) => !isUsedOn(volume, node) || !isOnline(state, node))
    .filter((node) => !kept.includes(node))
    .map((fromNode) => ({ fromNode, toNode }))

  return planFirstMove(state, stamp, volume, routes)
}

/** The nodes on which the volume and its companions could meet, the best one first. */
function destinationsOf(state: StateView, volume: Volume): readonly string[] {
  if (!needsGathering(state, volume)) return []

  const awaiting = nodeAwaiting(state, volume)
  if (awaiting !== undefined) return [awaiting]

  const volumes = [volume, ...companionsOf(state, volume)]
  const common = commonNodes(volumes)
  const leader = lastMovedOf(state, volumes)
  const bytesToCopy = (node: string): number =>
    volumes.reduce(
      (sum, one) => sum + (replicaNodes(one).includes(node) ? 0 : one.spec.sizeBytes),
      0,
    )

  // The others follow the volume that moved last, so that an administrator's move is not undone.
  const rank = (node: string): number => Number(!!leader && !replicaNodes(leader).includes(node))
  return [...new Set(volumes.flatMap(replicaNodes))]
    .filter((node) => !common.includes(node) && isOnline(state, node))
    .sort((a, b) => rank(a) - rank(b) || bytesToCopy(a) - bytesToCopy(b) || (a < b ? -1 : 1))
}

function lastMovedOf(state: StateView, volumes: readonly Volume[]): Volume | undefined {
  const bySubject = new Map(volumes.map((volume) => [`volume/${volume.meta.name}`, volume]))
  const [last] = [...state.operations.values()]
    .filter(({ kind, phase }) => kind === 'VolumeMove' && phase === 'Succeeded')
    .filter(({ subject }) => bySubject.has(subject))
    .sort((a, b) => (b.finishedAt ?? 0) - (a.finishedAt ?? 0))

  return last && bySubject.get(last.subject)
}

/** The node of a VM that cannot use the volume there, and cannot go to its replicas instead. */
function nodeAwaiting(state: StateView, volume: Volume): string | undefined {
  const isWaiting = (vm: VirtualMachine): boolean => {
    const { spec, status } = vm
    const { node, phase } = status
    if (!isOnline(state, node) || replicaNodes(volume).includes(node)) return false
    if (isHeldBetweenDisks(state, vm, volume)) return !isRearranging(state)
    if (!isReplicated(volume) || canReachVolume(state, vm, volume, node)) return false
    if (phase === 'Running' || spec.rules.pinned || spec.evictionPolicy === 'Block') return true

    // Its other disks, its rules or a lack of capacity can each tie the VM to this node.
    const failover = rescheduleFailedVm(state, vm.meta, demandOfVm(vm), { explain: false })
    return !replicaNodes(volume).includes(failover.node)
  }

  return vmsOf(state, volume).find(isWaiting)?.status.node
}

/** A drain that ends halfway can leave a stopped VM without any node that reaches all its disks. */
function isHeldBetweenDisks(state: StateView, vm: VirtualMachine, volume: Volume): boolean {
  return (
    !canReachVolume(state, vm, volume, vm.status.node) &&
    findVmHold(state, vm)?.kind === 'DisksElsewhere' &&
    replicaNodes(volume).every((node) => findUnreachableDisk(state, vm, node))
  )
}

function vmsOf(state: StateView, { meta }: Volume): readonly VirtualMachine[] {
  return [...state.nodeIndex.vmsOf(meta.name)]
    .sort()
    .flatMap((name) => state.virtualMachines.get(name) ?? [])
}
