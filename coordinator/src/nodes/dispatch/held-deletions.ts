/**
 * Keeps a restored cluster state from destroying data. A node destroys only what its desired state
 * tells it to, and leaves alone what is not mentioned. So this filter covers every operation and
 * controller: it removes each such order for the node's protected data.
 */
import type {
  DesiredDiskTask,
  DesiredPool,
  DesiredReplica,
  DesiredState,
} from '@keelson/shared/model'
import { poolWipeId } from '../../kinds/cluster/recovery/index.ts'
import type { StateView } from '../../state/index.ts'

/** An order that waits for an administrator's confirmation. */
export interface HeldDeletion {
  readonly node: string
  /** Its entry in the node's protected data. */
  readonly id: string
  /** Such as "volume/data". */
  readonly subject: string
  readonly action: string
}

/** Is told of each order that the filter removes. */
export type OnHeld = (deletion: HeldDeletion) => void

/** Whether the order for a replica must be left out. */
export function isReplicaHeld(
  state: StateView,
  node: string,
  { intent, volume, volumeUid: id }: DesiredReplica,
  onHeld?: OnHeld,
): boolean {
  if (intent === 'Present' || !isProtected(state, node, id)) return false

  const subject = `volume/${state.nodeIndex.volumeByUid(id) ?? volume}`
  onHeld?.({ node, id, subject, action: 'delete the replica' })
  return true
}

/** The desired state without the held orders for snapshots, pools and disks. */
export function withoutHeldDeletions(
  state: StateView,
  desired: DesiredState,
  onHeld?: OnHeld,
): DesiredState {
  const { diskTasks = [], ...rest } = desired
  const { node, pools, snapshots } = desired
  if (!state.table('node').get(node)?.protectedData) return desired

  function holds(id: string, subject: string, action: string): boolean {
    const isHeld = isProtected(state, node, id)
    if (isHeld) onHeld?.({ node, id, subject, action })
    return isHeld
  }

  function allowsSnapshot({ intent, name, uid }: DesiredState['snapshots'][number]): boolean {
    return intent === 'Present' || !holds(uid, `snapshot/${name}`, 'delete the snapshot')
  }

  function allowsTask({ diskUid, id, type }: DesiredDiskTask): boolean {
    return type !== 'Wipe' || !holds(id, `disk/${node}/${diskUid}`, 'wipe the disk')
  }

  function allowedPool(pool: DesiredPool): readonly DesiredPool[] {
    const subject = `pool/${node}/${pool.name}`
    if (pool.intent === 'Absent') return holds(pool.uid, subject, 'delete the pool') ? [] : [pool]

    const { wipe, ...withoutWipe } = pool
    return wipe && holds(poolWipeId(pool.uid), subject, 'wipe its disks') ? [withoutWipe] : [pool]
  }

  const tasks = diskTasks.filter(allowsTask)
  return {
    ...rest,
    snapshots: snapshots.filter(allowsSnapshot),
    pools: pools.flatMap(allowedPool),
    ...(tasks.length > 0 && { diskTasks: tasks }),
  }
}

function isProtected(state: StateView, node: string, id: string): boolean {
  return state.table('node').get(node)?.protectedData?.includes(id) ?? false
}
