/** Identifies the node or pool that a drain empties, and reports what remains on it. */

import { isDiskful, isExpendable } from '@keelson/shared/model'
import { poolId, type RebalanceRecord, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isScratchVolume } from '../../common/scratch-volume.ts'
import { isImageCopy } from '../../storage/image-copy/index.ts'
import { copyOn, isInFailingPool, isMovable } from '../../storage/replica/snapshot-copies.ts'
import { isAssigned } from '../../storage/volume/deferred-detach.ts'

/** The node or pool that a drain empties. */
export interface DrainTarget {
  readonly node: string
  /** Absent for the whole node. */
  readonly pool?: string | undefined
  /** Maintenance mode: the replicas stay. */
  readonly vmsOnly?: boolean
}

const DRAIN_PREFIX = 'drain/'
const MAINTENANCE_PREFIX = 'maintenance/'

/** ID of a drain's plan; distinguishes a drain from other rebalances. */
export function drainPlanId(target: DrainTarget): string {
  return `${target.vmsOnly ? MAINTENANCE_PREFIX : DRAIN_PREFIX}${drainTargetName(target)}`
}

/**
 * The node or pool that a plan drains; undefined for an ordinary rebalance.
 *
 * A drain's plan ID encodes its target, as a prefix followed by "NODE" or "NODE/POOL". Maintenance
 * mode has its own prefix, and moves only VMs.
 */
export function drainTargetOf({ plan }: Pick<RebalanceRecord, 'plan'>): DrainTarget | undefined {
  if (plan.id.startsWith(MAINTENANCE_PREFIX)) {
    return { node: plan.id.slice(MAINTENANCE_PREFIX.length), vmsOnly: true }
  }

  if (!plan.id.startsWith(DRAIN_PREFIX)) return undefined

  const [node = '', pool] = plan.id.slice(DRAIN_PREFIX.length).split('/')
  return { node, pool }
}

/** The name of the drained node, such as "n1", or of the drained pool, such as "n1/fast". */
export function drainTargetName({ node, pool }: DrainTarget): string {
  return pool === undefined ? node : poolId(node, pool)
}

/**
 * The workloads that a drain has to move off a node or pool, such as ["vm/web", "volume/data"]. VMs
 * come first, because a volume may have to stay with its VM.
 */
export function workloadsOn(
  state: StateView,
  { node, pool, vmsOnly }: DrainTarget,
): readonly string[] {
  const isWholeNode = pool === undefined
  const vms = isWholeNode ? vmsOnOrMigratingTo(state, node).map((name) => `vm/${name}`) : []
  if (vmsOnly) return vms.sort()

  const withReplica = volumesWithReplicaOn(state, node, pool)
  const withSnapshot = volumesWithSnapshotOn(state, node, pool)

  // Cached images and scratch volumes do not move: cordoning their node or pool deletes them.
  const volumes = [...new Set([...withReplica, ...withSnapshot])]
    .filter((name) => !isImageCopy(name) && !isScratchVolume(state.volumes.get(name)!.meta))
    .map((name) => `volume/${name}`)

  return [...vms.sort(), ...volumes.sort()]
}

function vmsOnOrMigratingTo(state: StateView, node: string): string[] {
  return [...state.nodeIndex.vmsOn(node)].filter((name) => {
    const status = state.virtualMachines.get(name)?.status
    return status?.node === node || status?.targetNode === node
  })
}

/** The volumes with any replica on the node or, if a pool is given, with data in that pool. */
function volumesWithReplicaOn(state: StateView, node: string, pool?: string): string[] {
  return [...state.nodeIndex.volumesOn(node)].filter((name) => {
    const { attachments = [], replicas = [] } = state.volumes.get(name)?.status ?? {}
    const replica = replicas.find((one) => one.node === node)
    if (!replica || replica.phase === 'Deleting') return false
    if (isDiskful(replica)) return pool === undefined || replica.pool === pool

    // A detached client is deleted as soon as its node has stepped down.
    return pool === undefined && attachments.some((attachment) => attachment.node === node)
  })
}

/** The volumes with a snapshot that must be moved off the node or, if given, out of the pool. */
function volumesWithSnapshotOn(state: StateView, node: string, pool?: string): string[] {
  return [...state.nodeIndex.snapshotsOn(node)].flatMap((name) => {
    const snapshot = state.snapshots.get(name)!

    const copy = copyOn(snapshot, node)
    if (!copy || !isMovable(snapshot) || (pool !== undefined && copy.pool !== pool)) return []

    // A move leaves scheduled snapshots that are unreadable, or on a failing disk, to the sweep and
    // to healing.
    const isLeft = copy.phase !== 'Ready' || isInFailingPool(state, copy)
    return isLeft && isExpendable(snapshot) ? [] : snapshot.spec.volume
  })
}

/**
 * The name of a VM that has migrated off the drained node, but whose volumes that node has not
 * released yet. The drain must not finish before then. Returns undefined if there is no such VM, or
 * the node is not online.
 */
export function unreleasedVm(state: StateView, record: RebalanceRecord): string | undefined {
  // An ordinary rebalance drains no node. Its empty node name is never online.
  const { node = '', vmsOnly: isMaintenanceMode } = drainTargetOf(record) ?? {}
  if (!isOnline(state, node)) return undefined

  return record.plan.moves
    .filter(({ subject }) => subject.startsWith('vm/'))
    .map(({ subject }) => subject.slice('vm/'.length))
    .find((vm) => isStillReleasing(state, vm, node, isMaintenanceMode))
}

/** Whether the VM has left the drained node, but that node has yet to release its volumes. */
function isStillReleasing(
  state: StateView,
  vm: string,
  node: string,
  isMaintenanceMode: boolean | undefined,
): boolean {
  const status = state.virtualMachines.get(vm)?.status
  if (!status) return false

  const hasLeft = status.node !== node && status.targetNode !== node
  if (!hasLeft) return false

  // A VM stays assigned to its old node until that node confirms that it has removed the VM.
  const awaitsRemoval = isAssigned(state, vm, node)

  // In maintenance mode the replicas stay on the node, and must be Secondary before it reboots.
  if (isMaintenanceMode) {
    return awaitsRemoval || status.disks.some(({ volume }) => awaitsDemotion(state, volume, node))
  }

  // A full drain fails if any replica is left on the node, even a diskless client. Data replicas
  // have their own moves, but a VM's client goes away only after the VM's removal.
  return (
    awaitsRemoval && status.disks.some(({ volume }) => hasDisklessClientOn(state, volume, node))
  )
}

function hasDisklessClientOn(state: StateView, volume: string, node: string): boolean {
  const { replicas = [] } = state.volumes.get(volume)?.status ?? {}
  return replicas.some((replica) => replica.node === node && replica.role === 'Diskless')
}

/** Whether the volume is detached from the node, but its replica there is still DRBD Primary. */
function awaitsDemotion(state: StateView, volume: string, node: string): boolean {
  const { attachments = [], replicas = [] } = state.volumes.get(volume)?.status ?? {}
  return (
    attachments.every((attachment) => attachment.node !== node) &&
    replicas.some((replica) => replica.node === node && replica.replication?.role === 'Primary')
  )
}

/**
 * Whether the drained node or pool is empty, with the drain's final message: "n1 is empty", or the
 * first few remaining workloads and why they have not moved.
 */
export function describeRemaining(
  state: StateView,
  { moves, plan }: RebalanceRecord,
  target: DrainTarget,
): { readonly isEmpty: boolean; readonly message: string } {
  const name = drainTargetName(target)
  const remaining = workloadsOn(state, target)
  if (remaining.length === 0) {
    return {
      isEmpty: true,
      message: target.vmsOnly ? `${name} has no VMs left` : `${name} is empty`,
    }
  }

  const reasonBySubject = new Map(
    plan.moves.map(({ subject }, index) => [subject, moves[index]?.message]),
  )

  return {
    isEmpty: false,
    message: `still on ${name}: ${summarizeBlockers(remaining, (subject) => reasonBySubject.get(subject))}`,
  }
}

/** Lists the first five subjects with their reasons, and counts the rest. */
export function summarizeBlockers(
  subjects: readonly string[],
  reasonOf: (subject: string) => string | undefined,
): string {
  const listed = subjects.slice(0, 5).map((subject) => {
    const reason = reasonOf(subject)
    return reason ? `${subject}: ${reason}` : subject
  })

  const more =
    subjects.length > listed.length ? `; and ${subjects.length - listed.length} more` : ''

  return `${listed.join('; ')}${more}`
}
