/**
 * Keeps what each node has found of a target, and derives the target's phase from that. Only a
 * node's own success clears its fault.
 */
import { compact } from '@keelson/shared/hardware'
import type { StateView } from '../../../state/index.ts'
import type { NodeAccess, TargetRecord } from './records.ts'

const MAX_NAMED_NODES = 5
const MAX_FAULTS = 3

/** Backups are read from pools and restored to them, so those nodes need every target. */
export function needsTargets(state: StateView, node: string): boolean {
  return state.nodeIndex.poolsOn(node).size > 0
}

/** What a node has found. A new node with the name of a deleted one has found nothing yet. */
export function accessOf(state: StateView, target: string, node: string): NodeAccess | undefined {
  const access = state.table('dataBackupTarget').get(target)?.nodes?.[node]
  return access?.nodeUid === state.nodes.get(node)?.meta.uid ? access : undefined
}

/** "n1, n2 and 7 more". */
export function nameNodes(nodes: readonly string[]): string {
  const more = nodes.length - MAX_NAMED_NODES
  return nodes.slice(0, MAX_NAMED_NODES).join(', ') + (more > 0 ? ` and ${more} more` : '')
}

function describe(
  nodes: [string, NodeAccess][],
  field: 'fault' | 'writeError',
): string | undefined {
  const affected = nodes.filter(([, access]) => access[field] !== undefined)
  const lines = Array.from(
    Map.groupBy(affected, ([, access]) => access[field]),
    ([problem, group]) => `on ${nameNodes(group.map(([node]) => node))}: ${problem}`,
  )

  return lines.slice(0, MAX_FAULTS).join('; ') || undefined
}

/** What the nodes have found, in the words of the target's status. */
export function summarizeAccess({ nodes = {} }: TargetRecord): {
  readonly fault?: string
  readonly writeError?: string
  readonly localTo?: string
} {
  const sorted = Object.entries(nodes).sort(([a], [b]) => (a < b ? -1 : 1))
  const local = sorted.filter(([, { isLocal }]) => isLocal)
  return compact({
    fault: describe(sorted, 'fault'),
    writeError: describe(sorted, 'writeError'),
    // Several nodes that share a local directory are agents on one computer.
    localTo: local.length === 1 ? local[0]![0] : undefined,
  })
}
