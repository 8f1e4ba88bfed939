/** Checks all selected Talos nodes and plans their changes, before any of them is changed. */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { type Column, renderTable, type View } from '../../output/index.ts'
import {
  hasAgent,
  readMachine,
  readTalosBootId,
  type TalosChange,
  type TalosCluster,
  type TalosConnection,
  type TalosMachine,
} from '../../talos/index.ts'
import type { Session } from '../../verb/index.ts'

/** A change to one node. */
export interface PlannedChange extends TalosChange {
  readonly summary: string
  /** Runs on all nodes before the first reboot. */
  prepare?(talos: TalosConnection): Promise<unknown>
}

/** A node that has passed the checks. */
export interface SurveyedNode {
  readonly address: string
  readonly machine: TalosMachine
  readonly bootId: string
  readonly hasAgent: boolean
  /** Undefined if the node is up to date. */
  readonly change: PlannedChange | undefined
}

/** Plans a node's change, or throws why the node cannot have it. */
export type Planner = (
  machine: TalosMachine,
  talos: TalosConnection,
) => Promise<PlannedChange | undefined>

/** Throws one error with the problems of all nodes. */
export async function surveyNodes(
  session: Session,
  cluster: TalosCluster,
  given: readonly string[],
  plan: Planner,
): Promise<SurveyedNode[]> {
  const addresses = new Set(given.length > 0 ? given : cluster.nodes)
  if (addresses.size === 0) {
    throw usageError('the talosconfig context has no nodes', 'select them with --node')
  }

  const nodes: SurveyedNode[] = []
  const problems: string[] = []
  for (const address of addresses) {
    session.progress.show(`checking ${address}`)

    try {
      await cluster.on(address, async (talos) => {
        const machine = await readMachine(talos)
        const bootId = await readTalosBootId(talos)
        // A node can have several addresses.
        if (nodes.some((node) => node.bootId === bootId)) return

        const change = await plan(machine, talos)
        nodes.push({ address, machine, bootId, hasAgent: await hasAgent(talos), change })
      })
    } catch (error) {
      session.terminal.signal.throwIfAborted()
      problems.push(`${address}: ${errorChain(error)}`)
    }
  }

  session.progress.clear()
  refuseProblems(problems)
  return nodes
}

/** Throws FAILED_PRECONDITION if there are any. */
export function refuseProblems(details: readonly string[]): void {
  if (details.length > 0) {
    throw new KeelsonError('FAILED_PRECONDITION', 'the checks failed; no node was changed', {
      details,
    })
  }
}

export const planColumns: readonly Column<SurveyedNode>[] = [
  { title: 'NODE', cell: ({ address }) => address },
  { title: 'HOSTNAME', cell: ({ machine }) => machine.hostname },
  { title: 'TALOS', cell: ({ machine }) => machine.version.tag },
  { title: 'EXTENSIONS', cell: ({ machine }) => machine.extensions.join(', ') || 'none' },
  { title: 'CHANGE', cell: ({ change }) => change?.summary ?? 'none' },
]

/** The nodes as they were found, and what became of their changes. */
export function surveyView(
  nodes: readonly SurveyedNode[],
  outcome: 'planned' | 'staged' | 'changed',
): View {
  const rows = nodes.map(({ address, change, machine }) => ({
    address,
    hostname: machine.hostname,
    change: change?.summary ?? '',
    result: change ? outcome : 'unchanged',
  }))

  return {
    json: { nodes: rows },
    names: rows.map(({ address }) => address),
    human: (style) =>
      outcome === 'planned'
        ? `${renderTable(planColumns, nodes, style)}Dry run: nothing was changed.\n`
        : rows.map(({ address, result }) => `${address} ${result}\n`).join(''),
  }
}
