/** Identifies the node or pool that a drain empties, and reports what remains on it. */

import { isDiskful, isExpendable, isHidden } from '@keelson/shared/model'
import { poolId, type RebalanceRecord, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isScratchVolume } from '../../common/scratch-volume.ts'
import { isImageCopy } from '../../storage/image-copy/index.ts'
import { copyOn } from '../../storage/replica/snapshot-copies.ts'
import { isAssigned } from '../../storage/volume/deferred-detach.ts'

/** What is emptied: a whole node, or one of its pools. */
export interface DrainTarget {
  readonly node: string
  /** Absent for the whole node. */
  readonly pool?: string | undefined
  /** Maintenance mode: the replicas stay. */
  readonly vmsOnly?: boolean
}

const PREFIX = 'drain/'
const MAINTENANCE_PREFIX = 'maintenance/'

/** ID of a drain's plan; distinguishes a drain from other rebalances. */
export function drainPlanId(emptied: DrainTarget): string {
  return `${emptied.vmsOnly ? MAINTENANCE_PREFIX : PREFIX}${drainTargetName(emptied)}`
}

/** What a rebalance empties; undefined for one that does something else. */
export function drainTargetOf({ plan }: Pick<RebalanceRecord, 'plan'>): DrainTarget | undefined {
  if (plan.id.startsWith(MAINTENANCE_PREFIX)) {
    return { node: plan.id.slice(MAINTENANCE_PREFIX.length), vmsOnly: true }
  }

  if (!plan.id.startsWith(PREFIX)) return undefined

  const [node = '', pool] = plan.id.slice(PREFIX.length).split('/')
  return { node, pool }
}

/** "n1", or "n1/fast". */
export function drainTargetName({ node, pool }: DrainTarget): string {
  return pool === undefined ? node : poolId(node, pool)
}

/**
 * VMs and volumes on a node, or on their way there, VMs first: volumes may have to stay beside
 * them. Of a pool the volumes with data there. A volume also counts if only snapshots of it are
 * there. Cached images and scratch volumes do not: they are deleted when their node or pool is
 * cordoned.
 */
export function workloadsOn(
  state: StateView,
  { node, pool, vmsOnly }: DrainTarget,
): readonly string[] {
  const vms = [...(pool === undefined ? state.nodeIndex.vmsOn(node) : [])]
    .filter((name) => {
      const status = state.virtualMachines.get(name)?.status
      return status?.node === node || status?.targetNode === node
    })
    .map((name) => `vm/${name}`)
  if (vmsOnly) return vms.sort()

  const withReplica = [...state.nodeIndex.volumesOn(node)].filter((name) =>
    state.volumes.get(name)?.status.replicas.some((replica) => {
      if (replica.node !== node || replica.phase === 'Deleting') return false
      return pool === undefined || (isDiskful(replica) && replica.pool === pool)
    }),
  )

  const withSnapshot = [...state.nodeIndex.snapshotsOn(node)].flatMap((name) => {
    const snapshot = state.snapshots.get(name)!
    const copy = isHidden(name) || isExpendable(snapshot) ? undefined : copyOn(snapshot, node)
    return copy && (pool === undefined || copy.pool === pool) ? snapshot.spec.volume : []
  })

  const volumes = [...new Set([...withReplica, ...withSnapshot])]
    .filter((name) => !isImageCopy(name) && !isScratchVolume(state.volumes.get(name)!.meta))
    .map((name) => `volume/${name}`)

  return [...vms.sort(), ...volumes.sort()]
}

/**
 * A VM that has left a node in maintenance mode, which has yet to close and demote its volumes. The
 * node is not safe to reboot before that. A drain waits only for the VM's diskless clients.
 */
export function unreleasedVm(state: StateView, record: RebalanceRecord): string | undefined {
  const { node = '', vmsOnly } = drainTargetOf(record) ?? {}
  if (!isOnline(state, node)) return undefined
  return record.plan.moves
    .filter(({ subject }) => subject.startsWith('vm/'))
    .map(({ subject }) => subject.slice('vm/'.length))
    .find((name) => {
      const status = state.virtualMachines.get(name)?.status
      if (!status || [status.node, status.targetNode].includes(node)) return false

      if (!vmsOnly) {
        return (
          isAssigned(state, name, node) &&
          status.disks.some(({ volume }) => hasClientOn(state, volume, node))
        )
      }

      if (isAssigned(state, name, node)) return true
      return status.disks.some(({ volume }) => awaitsDemotion(state, volume, node))
    })
}

function hasClientOn(state: StateView, volume: string, node: string): boolean {
  const { replicas = [] } = state.volumes.get(volume)?.status ?? {}
  return replicas.some((one) => one.node === node && one.role === 'Diskless')
}

function awaitsDemotion(state: StateView, volume: string, node: string): boolean {
  const { attachments = [], replicas = [] } = state.volumes.get(volume)?.status ?? {}
  return (
    attachments.every((one) => one.node !== node) &&
    replicas.some((one) => one.node === node && one.replication?.role === 'Primary')
  )
}

/** "n1 is empty", or what is left there with the reason of the first few. */
export function describeRemaining(
  state: StateView,
  { moves, plan }: RebalanceRecord,
  emptied: DrainTarget,
): { readonly isEmpty: boolean; readonly message: string } {
  const name = drainTargetName(emptied)
  const left = workloadsOn(state, emptied)
  if (left.length === 0) {
    return {
      isEmpty: true,
      message: emptied.vmsOnly ? `${name} has no VMs left` : `${name} is empty`,
    }
  }

  const why = new Map(plan.moves.map(({ subject }, index) => [subject, moves[index]?.message]))
  return {
    isEmpty: false,
    message: `still on ${name}: ${summarizeBlockers(left, (one) => why.get(one))}`,
  }
}

/** The first few things with their reasons, and how many more there are. */
export function summarizeBlockers(
  things: readonly string[],
  reasonOf: (thing: string) => string | undefined,
): string {
  const told = things.slice(0, 5).map((thing) => {
    const reason = reasonOf(thing)
    return reason ? `${thing}: ${reason}` : thing
  })

  const more = things.length > told.length ? `; and ${things.length - told.length} more` : ''
  return `${told.join('; ')}${more}`
}
