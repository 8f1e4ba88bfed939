/** Brings a replica to a node that has to use a volume with local access. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Volume } from '@keelson/shared/model'
import {
  companionsOf,
  createDraft,
  futureReplicaNodes,
  replicaNodes,
  type Stamp,
  type StateView,
} from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { moveReplica } from './move-start.ts'
import type { MoveRequest } from './move-target.ts'
import { findReplica, withStatus } from './status.ts'
import { isUsedOn } from './unreachable-node.ts'

/** A replica move that would be accepted now. */
export interface PlannedMove {
  readonly request: MoveRequest
  /** The volume once the move has ended. */
  readonly moved: Volume
}

/** The nodes of the volume's replicas, from the one that is missed least. */
export function expendableNodes(state: StateView, volume: Volume): readonly string[] {
  // No healthy replica may be retired while another one is offline.
  const nodes = replicaNodes(volume)
  const offline = nodes.filter((node) => !isOnline(state, node))

  const companionNodes = companionsOf(state, volume).flatMap(futureReplicaNodes)
  const failoverNodes = [...state.nodeIndex.vmsOf(volume.meta.name)].map(
    (vm) => state.virtualMachines.get(vm)?.status.standbyNode,
  )

  const countIn = (list: readonly unknown[], node: string): number =>
    list.filter((other) => other === node).length

  const compare = (a: string, b: string, valueOfNode: (node: string) => number | boolean): number =>
    Number(valueOfNode(a)) - Number(valueOfNode(b))

  return (offline.length > 0 ? offline : nodes).toSorted(
    (a, b) =>
      compare(a, b, (node) => isUsedOn(volume, node)) ||
      compare(a, b, (node) => findReplica(volume, node)?.phase === 'Ready') ||
      compare(a, b, (node) => countIn(companionNodes, node)) ||
      compare(a, b, (node) => countIn(failoverNodes, node)) ||
      (a < b ? -1 : 1),
  )
}

/** Plans the first of the moves that is accepted. Raises the refusal of the first one otherwise. */
export function planFirstMove(
  state: StateView,
  stamp: Stamp,
  volume: Volume,
  routes: readonly Pick<MoveRequest, 'followsVm' | 'fromNode' | 'toNode'>[],
): PlannedMove {
  const { name } = volume.meta
  let firstRefusal: KeelsonError | undefined

  for (const route of routes) {
    const request = { ...route, stamp, volume: name, toPool: '' }
    const draft = createDraft(state, stamp)
    try {
      moveReplica(draft, request)

      const moving = draft.get('volume', name)!
      const replicas = moving.status.replicas
        .filter(({ node }) => node !== route.fromNode)
        .map((one) => (one.node === route.toNode ? { ...one, phase: 'Ready' as const } : one))

      return { request, moved: withStatus(moving, { replicas, move: undefined }) }
    } catch (error) {
      if (!(error instanceof KeelsonError)) throw error

      firstRefusal ??= error
    }
  }

  if (firstRefusal) throw firstRefusal
  return refuseVolume(volume, 'has no replica that could move')
}
