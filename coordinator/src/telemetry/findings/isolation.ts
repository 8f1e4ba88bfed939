/** Reports nodes whose agents are too old to keep tenants' data and DNS names apart. */
import type { Node } from '@keelson/shared/model'
import { createSelection, type StateView } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

const nodesBefore040 = createSelection(
  ({ status }: Node) => !status.simulated && /^0\.[0-3]\./.test(status.agentVersion),
)

/** Only nodes that have an affected pool or network. */
export function isolationFindings(state: StateView): readonly FindingGroup[] {
  const cases = nodesBefore040(state.nodes).flatMap(({ meta }) => {
    const message = exposureOn(state, meta.name)
    return message === undefined ? [] : [{ subject: `node/${meta.name}`, message }]
  })

  return [
    {
      reason: 'AgentLacksIsolation',
      urgency: 'Soon',
      one: 'The agent of {} is too old to isolate tenants',
      many: '{} agents are too old to isolate tenants',
      command: 'keelson node upgrade {}',
      commandOfMany: 'keelson node upgrade --all',
      cases,
    },
  ]
}

function exposureOn(state: StateView, node: string): string | undefined {
  for (const id of state.nodeIndex.poolsOn(node)) {
    const { spec, status } = state.pools.get(id)!
    if (spec.kind === 'LVM' || status.unzeroed) {
      return `new replicas in pool ${id} can show the data of deleted volumes`
    }
  }

  for (const name of state.nodeIndex.vmsOn(node)) {
    for (const { network } of state.virtualMachines.get(name)?.status.interfaces ?? []) {
      const spec = state.table('network').get(network)?.spec
      if (spec?.domain && spec.sharedWithChildren && !spec.shareNames) {
        return `its VMs can resolve the names of all tenants on network ${network}`
      }
    }
  }

  return undefined
}
