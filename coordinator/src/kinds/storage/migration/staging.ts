/**
 * Lets a node write a copy that is meant for other nodes without being a diskless client. It gets
 * an extra *staging* replica beside the old one, and a move takes that away after the switch.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  needsLocalReplica,
  type Replica,
  type Volume,
  type VolumeMigration,
} from '@keelson/shared/model'
import {
  allowsRemoteAccess,
  type Draft,
  dataReplicas,
  replicaNodes,
  type StateView,
} from '../../../state/index.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { requirePoolCapacity, withNewDataReplica } from '../replica/allocation.ts'
import { moveToSyncedReplica } from '../replica/move-start.ts'
import { whyReplicationIncompatible } from '../replica/move-target.ts'
import { requireDisklessSupport } from '../volume/attach-checks.ts'
import { warnLeftBehind } from './snapshots.ts'

/** The staging replica that the copying node needs; undefined if it can write `migrated` anyway. */
export function planStagingReplica(
  state: StateView,
  volume: Volume,
  migrated: Volume,
  node: string,
): Replica | undefined {
  const { replicas } = migrated.status
  if (replicaNodes(migrated).includes(node)) return undefined

  const isRemote = allowsRemoteAccess(state, migrated.spec.storageClass)
  if (isRemote && !needsLocalReplica(state.nodes.get(node))) {
    requireDisklessSupport(state, migrated, node)
    return undefined
  }

  const problem = `cannot be copied by ${node} without a new replica there`
  const old = dataReplicas(volume).find((replica) => replica.node === node)
  if (!old) refuseVolume(volume, problem, `add --node ${node}`)

  const incompatible = whyReplicationIncompatible(state, replicas, node)
  if (incompatible) refuseVolume(volume, `${problem}: ${incompatible}`, `add --node ${node}`)

  const place = { node, pool: old.pool }
  explainStaging(volume, node, () => requirePoolCapacity(state, place, volume.spec.sizeBytes))
  return withNewDataReplica(state, replicas, place).copy
}

/** Runs a check of the staging replica's space, and says in its error why that space is needed. */
export function explainStaging<T>({ meta }: Volume, node: string, check: () => T): T {
  try {
    return check()
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error

    const { code, details, message, reason } = error
    const why = `the copy also needs space on ${node} until it ends, unless the class has --access remote`
    const remedy = `or stop its user, and run: keelson volume replica migrate ${meta.name} --node ${node}`
    throw new KeelsonError(code, message, {
      details: [...details, why, remedy],
      ...(reason && { reason }),
    })
  }
}

/**
 * Starts to take the staging replica away from a volume whose migration has ended. Returns the
 * volume to store; undefined if it has no such replica, or needs it in place of a `lostNode`'s.
 */
export function withoutStagingReplica(
  draft: Draft,
  migrated: Volume,
  { isStaged, node: fromNode, vm, vmTargetNode }: VolumeMigration,
  lostNode?: string,
): Volume | undefined {
  const nodes = replicaNodes(migrated).filter((node) => node !== lostNode)
  if (!isStaged || !nodes.includes(fromNode) || nodes.length <= migrated.spec.replicas) {
    return undefined
  }

  const toNode = nodes.find((node) => node !== fromNode)!
  const follows = vm !== undefined && vmTargetNode !== '' && { followsVm: vm }
  const refusal = moveToSyncedReplica(draft, migrated, { fromNode, toNode, ...follows })
  if (refusal) warnLeftBehind(draft, migrated, fromNode, refusal)
  return draft.get('volume', migrated.meta.name)
}
