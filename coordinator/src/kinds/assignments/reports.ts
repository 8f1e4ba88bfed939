/**
 * Passes a node's status reports to the handler of each resource type, and unassigns the resources
 * that the node has removed.
 */
import { errorChain } from '@keelson/shared/errors'
import type { ObservedItem } from '@keelson/shared/model'
import { decodeItem } from '@keelson/shared/node-items'
import type { Draft } from '../../state/index.ts'
import { type Assignment, assignmentRecordId, assignmentSubject } from '../common/assignment.ts'
import type { OnNodes, Report } from '../common/on-nodes.ts'
import { assignmentsOn, isTracked, ON_NODES, trackedKind } from './declarations.ts'

/** Ignores unknown kinds, and items that are not assigned to the node. */
export function recordItems(draft: Draft, node: string, items: readonly ObservedItem[]): void {
  for (const item of items) {
    const onNodes = ON_NODES.get(item.kind)
    if (!onNodes) continue

    const assignment = assignmentsOn(draft.state, onNodes, node).find(({ uid }) => uid === item.uid)
    if (!assignment) continue

    const { message, phase } = item
    if (phase === 'Absent') {
      if (confirmsRemoval(item, assignment)) recordRemoval(draft, onNodes, assignment)
      continue
    }

    const status = decodeStatus(draft, assignment, item.status)
    if (status) recordReport(draft, onNodes, assignment, { phase, message, status })
  }
}

/**
 * A late report can answer an earlier removal, after which the node got the item back. If that
 * released a VM, another node would start it beside the guest that has arrived meanwhile.
 */
function confirmsRemoval({ status }: ObservedItem, assignment: Assignment): boolean {
  if (!assignment.isLeaving) return false
  if (assignment.kind !== 'machine') return true

  return (decodeItem('machine', 'status', status).removalId ?? 0) === (assignment.removalId ?? 0)
}

function recordReport(
  draft: Draft,
  onNodes: OnNodes,
  assignment: Assignment,
  report: Report,
): void {
  if (!isTracked(onNodes)) return onNodes.observed(draft, assignment, report)

  const { name, node, uid } = assignment
  const id = assignmentRecordId(node, assignment)
  const before = draft.get('hostItem', id)
  if (!before) return

  const { message, phase } = report
  if (phase !== before.phase || message !== before.message) {
    draft.put('hostItem', id, { ...before, phase, message })
  }

  // After a forced deletion, the name can belong to a new resource.
  const isReplaced = (draft.get(onNodes.table, name)?.meta.uid ?? uid) !== uid
  if (!isReplaced) onNodes.observed(draft, before, report)
}

/** An invalid status becomes an event, so that it does not block the rest of the node's report. */
function decodeStatus(
  draft: Draft,
  assignment: Assignment,
  status: object,
): Report['status'] | undefined {
  try {
    return decodeItem(assignment.kind, 'status', status)
  } catch (error) {
    const text = `ignored the report on ${assignmentSubject(assignment)}: ${errorChain(error)}; if the agent is newer, upgrade the coordinator`
    draft.event('Warning', 'InvalidReport', `node/${assignment.node}`, text)
    return undefined
  }
}

function recordRemoval(draft: Draft, onNodes: OnNodes, assignment: Assignment): void {
  if (isTracked(onNodes)) {
    return removeTracked(draft, assignmentRecordId(assignment.node, assignment))
  }

  onNodes.removed?.(draft, assignment)
  draft.touchNode(assignment.node)
}

function removeTracked(draft: Draft, id: string): void {
  const item = draft.get('hostItem', id)
  if (!item) return

  draft.remove('hostItem', id)
  draft.touchNode(item.node)
  trackedKind(item.kind).removed?.(draft, item)
}

/** Ends one stored assignment of a lost node; false if none is left. */
export function removeOneTrackedAssignment(draft: Draft, node: string): boolean {
  const [id] = draft.state.table('hostItem').idsWithPrefix(`${node}/`)
  if (id !== undefined) removeTracked(draft, id)
  return id !== undefined
}

/** Ends the other assignments of a lost node. */
export function removeDirectAssignments(draft: Draft, node: string): void {
  for (const onNodes of ON_NODES.values()) {
    if (!isTracked(onNodes)) onNodes.forgetNode(draft, node)
  }
}
