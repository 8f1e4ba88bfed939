/**
 * Builds the entries of a node's desired state for the VMs, networks and other resources assigned
 * to it.
 */
import type { DesiredItem } from '@keelson/shared/model'
import type { ItemKind } from '@keelson/shared/node-items'
import type { StateView } from '../../state/index.ts'
import { type Assignment, assignmentSubject } from '../common/assignment.ts'
import type { DesiredResource, OnFault, OnNodes } from '../common/on-nodes.ts'
import { assignmentsOn, ON_NODES } from './declarations.ts'

/** All items of a node, ordered by kind and UID. With `onFault`, a broken record is left out. */
export function desiredItems(
  state: StateView,
  node: string,
  onFault?: OnFault,
): readonly DesiredItem[] {
  const items = [...ON_NODES.values()].flatMap((onNodes) =>
    assignmentsOn(state, onNodes, node).flatMap((assignment) => {
      try {
        return itemsOf(state, onNodes, assignment)
      } catch (error) {
        onFault?.(assignmentSubject(assignment), error)
        if (!onFault || onNodes.isEssential) throw error
        return []
      }
    }),
  )

  const order = ({ kind, uid }: DesiredItem): string => `${kind}/${uid}`
  return items.sort((a, b) => (order(a) < order(b) ? -1 : 1))
}

/** A resource's own item, followed by its dependents. */
export function presentItems(
  kind: ItemKind,
  { dependents = [], spec, uid }: DesiredResource,
): readonly DesiredItem[] {
  return [{ kind, uid, intent: 'Present', spec }, ...dependents]
}

function itemsOf(
  state: StateView,
  onNodes: OnNodes,
  { isLeaving, kind, name, node, removalId, uid }: Assignment,
): readonly DesiredItem[] {
  const desired = isLeaving ? undefined : onNodes.desired(state, name, node)
  if (desired?.uid === uid) return presentItems(kind, desired)
  return [{ kind, uid, intent: 'Absent', spec: onNodes.removal?.(state, name, removalId) ?? {} }]
}
