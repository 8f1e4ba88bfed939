/** Gives a node the witness role, in which it only votes in etcd, or takes it away. */
import type { Node } from '@keelson/shared/model'
import type { Draft, StateView } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'

const MAX_LISTED = 5

/**
 * Sets or clears a node's witness role, and returns the updated node. An undefined `witness`
 * changes nothing. Throws FAILED_PRECONDITION if a node that is to become a witness still has VMs,
 * pools or gateways.
 */
export function setWitness(draft: Draft, node: Node, witness: boolean | undefined): Node {
  const { witness: wasWitness = false, ...spec } = node.spec
  if (witness === undefined || witness === wasWitness) return node

  const { generation, name } = node.meta
  const blockers = witness ? resourcesOn(draft.state, name) : []
  if (blockers.length > 0) {
    refusePrecondition(
      `node "${name}" cannot become a witness while it has ${blockers.slice(0, MAX_LISTED).join(', ')}`,
      'maintenance mode moves VMs and gateways away; pools must be drained and deleted',
    )
  }

  const changed = {
    ...node,
    meta: { ...node.meta, generation: generation + 1 },
    spec: witness ? { ...spec, witness } : spec,
  }

  draft.put('node', name, changed)
  draft.event('Normal', 'NodeRoleChanged', `node/${name}`, witness ? 'witness' : 'ordinary node')
  return changed
}

/** Names the VMs, pools and router gateways on the node, for use in an error message. */
function resourcesOn(state: StateView, node: string): readonly string[] {
  const vms = [...state.virtualMachines.values()].filter(({ status }) =>
    [status.node, status.targetNode].includes(node),
  )

  const pools = [...state.pools.values()].filter(({ spec }) => spec.node === node)
  const routers = [...state.table('router').values()].filter(
    ({ status }) => status.exitNode === node,
  )

  return [
    ...vms.map(({ meta }) => `vm/${meta.name}`),
    ...pools.map(({ meta }) => `pool/${meta.name}`),
    ...routers.map(({ meta }) => `the gateway of router/${meta.name}`),
  ]
}
