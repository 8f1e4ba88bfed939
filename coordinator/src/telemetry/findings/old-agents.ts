/** Reports nodes whose agents are from before the upgrade window. */
import { isOutsideUpgradeWindow, type Node, PREVIOUS_RELEASE } from '@keelson/shared/model'
import { createSelection, type StateView } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

const outdatedNodes = createSelection(
  ({ status }: Node) => status.phase === 'Online' && isOutsideUpgradeWindow(status.agentVersion),
)

/** Only online nodes, because the others have a finding already. */
export function oldAgentFindings(state: StateView): readonly FindingGroup[] {
  return [
    {
      reason: 'AgentTooOld',
      urgency: 'Now',
      one: `The agent of {} is older than ${PREVIOUS_RELEASE.version}`,
      many: `{} agents are older than ${PREVIOUS_RELEASE.version}`,
      effect: () =>
        'VMs keep running there, but changes to them, their volumes and their networks wait, and nothing is placed or fails over there',
      command: 'keelson node upgrade {}',
      commandOfMany: 'keelson node upgrade --all',
      cases: outdatedNodes(state.nodes).map(({ meta, status }) => ({
        subject: `node/${meta.name}`,
        message: `runs agent ${status.agentVersion}`,
      })),
    },
  ]
}
