/**
 * Reports what an administrator must resolve after the cluster state is restored from a backup:
 * nodes yet to report, held deletions and unknown guests.
 */
import { heldDeletions } from '../../nodes/dispatch/index.ts'
import { awaitedNodes, nodesWithUnmanaged, type StateView } from '../../state/index.ts'
import { type FindingGroup, listSubjects } from './finding-group.ts'

/** Nodes that have not reported, held deletions, and guests without a record. */
export function recoveryFindings(state: StateView): readonly FindingGroup[] {
  const { nodes } = state
  const held = [...Map.groupBy(heldDeletions(state), ({ node }) => node)].map(([node, all]) => ({
    subject: `node/${node}`,
    message: `deletions that need confirmation on ${node}: ${all.length}`,
  }))

  const awaited = awaitedNodes(nodes).map(({ meta }) => ({ subject: `node/${meta.name}` }))
  const unmanaged = nodesWithUnmanaged(nodes).flatMap(({ meta, unmanagedVms = [] }) =>
    unmanagedVms.map(({ name, uid }) => ({
      subject: `node/${meta.name}`,
      name: name || uid,
      message: `${name || uid} runs on ${meta.name} outside the restored records`,
      uid,
    })),
  )

  return [
    {
      reason: 'RestoreAwaitsNode',
      urgency: 'Now',
      one: 'Node {} has not reported its VMs since the restore',
      many: `{} nodes have not reported their VMs since the restore: ${listSubjects(awaited)}`,
      effect: () => 'VM starts and new IP addresses wait for the report, or for "node confirm-off"',
      command: 'keelson node show {}',
      cases: awaited,
    },
    {
      reason: 'RestoreHoldsDeletions',
      urgency: 'Soon',
      one: 'Deletions on node {} are held since the restore',
      many: 'Deletions on {} nodes are held since the restore',
      effect: () => 'The data may be newer than the backup, and is kept until you confirm',
      command: 'keelson cluster deletions list',
      cases: held,
    },
    {
      reason: 'VmUnmanaged',
      urgency: 'Soon',
      one: 'VM {} is unmanaged',
      many: '{} VMs are unmanaged',
      command: `keelson vm delete ${unmanaged[0]?.uid} --force`,
      cases: unmanaged,
    },
  ]
}
