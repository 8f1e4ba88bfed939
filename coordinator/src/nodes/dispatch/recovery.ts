/**
 * After a cluster restore, withholds a node's desired state until its first full report is stored.
 * Also detects a rolled-back store. See `kinds/cluster/recovery`.
 */
import type { Hello, ObservedState } from '@keelson/shared/model'
import { findData, findOnNode } from '../../kinds/cluster/recovery/index.ts'
import type { Admission } from '../../kinds/index.ts'
import { isReportImminent, type StateView } from '../../state/index.ts'
import type { Pipeline } from '../../store/commit/index.ts'
import { syncFault } from './faults.ts'
import type { Session } from './session.ts'

/** How long a node's first desired state waits for the reports of other nodes. */
const GATHER_MS = 30_000

interface Parts {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/** Whether the node has to report what it has. */
export function awaitsReport(state: StateView, node: string): boolean {
  return state.table('node').get(node)?.awaitsReport === true
}

/**
 * Whether the node keeps its stored desired state for now. One that is built before the others have
 * reported would point at the old places of their VMs.
 */
export function isWithheld(state: StateView, session: Session, now: number): boolean {
  if (awaitsReport(state, session.link.node)) return true

  const isNew = session.sentGeneration === 0 && now - session.begunAt < GATHER_MS
  return isNew && isReportImminent(state.nodes)
}

/**
 * Begins a recovery if a node is ahead of a store that was not marked as restored, as after an etcd
 * snapshot restore. Nodes with a session were not ahead, so their VMs are known.
 */
export function detectRollback(
  { admission, pipeline: { state, submit } }: Parts,
  { clusterId, ledgerGeneration, node }: Hello,
  sessions: ReadonlyMap<string, Session>,
): readonly Promise<unknown>[] {
  const isAhead = ledgerGeneration > (state.generations.get(node)?.generation ?? 0)
  const isMember = state.nodes.has(node) && clusterId === state.cluster.get('info')?.clusterId
  if (!isAhead || !isMember || awaitsReport(state, node)) return []

  const isUnheard = (name: string) => name === node || !sessions.has(name)
  const mark = (kind: 'node' | 'virtualMachine' | 'schedule' | 'operation', name: string) =>
    submit(admission.plain('BeginRecovery', `node/${node}`, { kind, name }))

  const vms = [...state.virtualMachines.values()].filter(({ status }) => isUnheard(status.node))
  const others = state.nodes.sortedIds().filter((name) => name !== node && isUnheard(name))

  // This node comes last, so that an interrupted attempt is repeated.
  return [
    ...others.map((name) => mark('node', name)),
    ...vms.map(({ meta }) => mark('virtualMachine', meta.name)),
    ...state
      .table('schedule')
      .sortedIds()
      .map((name) => mark('schedule', name)),
    ...state.runningOperations().map(({ meta }) => mark('operation', meta.name)),
    mark('node', node),
  ]
}

/** Records the first full report of a node after a restore. */
export async function recoverNode(
  { admission, pipeline: { state, submit } }: Parts,
  { faults, link: { node } }: Session,
  observed: ObservedState,
): Promise<void> {
  const actor = `node/${node}`
  try {
    const { missing, networkItems, segments, vms } = findOnNode(state, node, observed)
    await Promise.all([
      // These go by the record, because an agent that has lost its ledger reports no replicas.
      ...[...state.nodeIndex.volumesOn(node)].map((volume) =>
        submit(admission.plain('MarkReplicaUnconfirmed', actor, { node, volume })),
      ),
      ...observed.replicas.map((report) =>
        submit(admission.plain('RecoverReplica', actor, { node, report })),
      ),
      ...vms.map((found) => submit(admission.plain('RecoverVm', actor, { node, found }))),
      ...missing.map((name) => submit(admission.plain('MarkVmMissing', actor, { node, name }))),
      ...networkItems.map((item) =>
        submit(admission.plain('RecoverNetworkItem', actor, { ...item, node })),
      ),
    ])

    const data = findData(state, node, observed)
    await submit(admission.plain('EndNodeRecovery', actor, { node, data, segments }))
  } catch (error) {
    // The node stays awaited, so that none of its VMs is started elsewhere.
    faults.reports.set(node, syncFault(actor, 'its VMs were not recorded after the restore', error))
  }
}
