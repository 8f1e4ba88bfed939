/**
 * Test helper that finds the VMs, networks and routers that have yet to be sent to, updated on or
 * removed from their nodes.
 */
import { type AssignmentKey, staleAssignments, unwantedAssignments } from '../kinds/index.ts'
import type { StateView } from '../state/index.ts'

const TABLES = {
  network: 'network',
  router: 'router',
  bgp: 'network',
  machine: 'virtualMachine',
} as const

/** All missing, outdated and unwanted assignments of VMs, networks and routers. */
export function pendingAssignments(state: StateView): readonly AssignmentKey[] {
  const things = (['network', 'router', 'bgp', 'machine'] as const).flatMap((kind) =>
    state
      .table(TABLES[kind])
      .sortedIds()
      .map((name) => ({ kind, name })),
  )

  return [...staleAssignments(state, things), ...unwantedAssignments(state)]
}
