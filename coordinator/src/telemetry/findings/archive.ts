/** Reports that the cluster state could not be recovered from the nodes, or soon cannot. */
import type { ControlPlaneStatus } from './cluster.ts'
import type { FindingGroup } from './finding-group.ts'

/** Nodes reconnect and take a checkpoint sooner. */
const LAPSE_MS = 60_000

/** A keeper that is offline has that finding already. */
export function archiveFindings({ archive, now }: ControlPlaneStatus): readonly FindingGroup[] {
  const { keepers = [], lapsedSince: since } = archive ?? {}
  const hasLapsed = since !== undefined && now - since >= LAPSE_MS
  const causes = keepers.map(({ node }) => `node/${node}`)
  const command = 'keelson cluster archive show'

  return [
    {
      reason: 'StateNotArchived',
      urgency: 'Soon',
      one: 'No node has the latest cluster state in its archive',
      many: '',
      command,
      effect: () => 'if the store is lost now, the latest changes cannot be recovered',
      cases: hasLapsed ? [{ subject: 'cluster/archive', since, causes }] : [],
    },
    {
      reason: 'ArchiveFails',
      urgency: 'Soon',
      one: '{} cannot archive the cluster state',
      many: '{} nodes cannot archive the cluster state',
      command,
      cases: keepers
        .filter(({ message }) => message !== '')
        .map(({ message, node }) => ({
          subject: `node/${node}`,
          message,
          causes: [`node/${node}`],
        })),
    },
  ]
}
