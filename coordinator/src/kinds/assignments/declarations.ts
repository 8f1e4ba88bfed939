/** Collects the `onNodes` declarations, which say how each resource type is sent to nodes. */
import { assert } from '@keelson/shared/errors'
import type { ItemKind } from '@keelson/shared/node-items'
import type { StateView } from '../../state/index.ts'
import type { Assignment } from '../common/assignment.ts'
import type { OnNodes, TrackedOnNodes } from '../common/on-nodes.ts'
import { KINDS } from '../registry.ts'

/** By the kind of node item. */
export const ON_NODES: ReadonlyMap<string, OnNodes> = new Map(
  KINDS.flatMap(({ onNodes }) => (onNodes ? [[onNodes.item, onNodes]] : [])),
)

/** Whether the kind's assignments are `hostItem` records. */
export function isTracked(onNodes: OnNodes): onNodes is TrackedOnNodes {
  return 'nodesOf' in onNodes
}

/** The kinds whose assignments the controller keeps up to date. */
export const TRACKED_KINDS: readonly TrackedOnNodes[] = [...ON_NODES.values()].filter(isTracked)

/** The declaration behind a `hostItem` record. */
export function trackedKind(kind: ItemKind): TrackedOnNodes {
  const onNodes = ON_NODES.get(kind)
  assert(onNodes !== undefined && isTracked(onNodes), `no kind tracks ${kind} items`)
  return onNodes
}

/** A node's assignments of one kind. */
export function assignmentsOn(
  state: StateView,
  onNodes: OnNodes,
  node: string,
): readonly Assignment[] {
  if (!isTracked(onNodes)) return onNodes.assignedTo(state, node)

  const table = state.table('hostItem')
  return table.idsWithPrefix(`${node}/${onNodes.item}/`).map((id) => table.get(id)!)
}
