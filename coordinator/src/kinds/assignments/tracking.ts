/**
 * Updates the stored assignments of VMs, networks and routers to nodes (`hostItem` records). One
 * more VM in a large network changes the desired state of a thousand nodes, so a controller does
 * this, a few nodes per transaction.
 */
import { createDraft, type StateView } from '../../state/index.ts'
import {
  type AssignedResource,
  type AssignmentRecord,
  assignmentRecordId,
  assignmentSubject,
} from '../common/assignment.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { checksumOf, type OnFault } from '../common/on-nodes.ts'
import { trackedKind } from './declarations.ts'
import { presentItems } from './desired.ts'

declare module '../common/command.ts' {
  interface Commands {
    /** Updates these assignments, and with them the desired state of their nodes. */
    readonly TellCarriers: { readonly carriers: readonly AssignmentKey[] }
  }
}

/** Names an assignment, which need not exist yet. */
export interface AssignmentKey extends AssignedResource {
  readonly node: string
}

/** The record that the assignment should have; undefined if it is up to date. */
function nextRecord(
  state: StateView,
  { kind, name, node }: AssignmentKey,
  nodes: readonly string[] = trackedKind(kind).nodesOf(state, name),
): AssignmentRecord | undefined {
  const before = state.table('hostItem').get(assignmentRecordId(node, { kind, name }))
  const desired = nodes.includes(node) ? trackedKind(kind).desired(state, name, node) : undefined
  // A VM that was deleted by force has to leave before a new one of its name arrives.
  if (!desired || (before && before.uid !== desired.uid)) {
    if (!before || before.isLeaving) return undefined

    // Each change of an assignment raises the node's generation, so no two removals share one.
    const removalId = (state.generations.get(node)?.generation ?? 0) + 1
    return { ...before, isLeaving: true, removalId }
  }

  if (state.nodes.get(node)?.meta.deletionRequestedAt !== undefined) return undefined

  const { checksum = checksumOf(presentItems(kind, desired)), uid } = desired
  if (before && !before.isLeaving && before.told === checksum) return undefined

  const fresh = { phase: 'Pending', message: '' } as const
  return { ...fresh, ...before, kind, name, node, uid, isLeaving: false, told: checksum }
}

/** The missing and outdated assignments of these resources. */
export function staleAssignments(
  state: StateView,
  resources: Iterable<AssignedResource>,
): readonly AssignmentKey[] {
  return [...resources].flatMap((resource) => {
    const nodes = trackedKind(resource.kind).nodesOf(state, resource.name)
    return nodes.flatMap((node) => {
      const carrier = { ...resource, node }
      return state.nodes.has(node) && nextRecord(state, carrier, nodes) ? carrier : []
    })
  })
}

/** The assignments that should be leaving and are not yet. */
export function unwantedAssignments(state: StateView, onFault?: OnFault): readonly AssignmentKey[] {
  const nodesBySubject = new Map<string, ReadonlySet<string>>()
  return [...state.table('hostItem').values()].flatMap(({ isLeaving, kind, name, node }) => {
    const subject = assignmentSubject({ kind, name })
    try {
      const nodes = nodesBySubject.get(subject) ?? new Set(trackedKind(kind).nodesOf(state, name))
      nodesBySubject.set(subject, nodes)
      return isLeaving || nodes.has(node) ? [] : { kind, name, node }
    } catch (error) {
      if (!onFault) throw error

      onFault(subject, error)
      return []
    }
  })
}

/** Writes the assignments that are still out of date. */
export function decideTellCarriers(
  state: StateView,
  { carriers, stamp }: CommandOf<'TellCarriers'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const carrier of carriers) {
    const next = nextRecord(state, carrier)
    if (!next) continue

    draft.put('hostItem', assignmentRecordId(next.node, next), next)
    draft.touchNode(next.node)
    if (!next.isLeaving) trackedKind(next.kind).assigned?.(draft, next)
  }

  return draft.decision({ name: '' })
}
