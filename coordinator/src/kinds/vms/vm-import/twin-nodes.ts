/** Adds empty twins of the present nodes to a trial state. */
import { type Node, takesNewWork } from '@keelson/shared/model'
import { newNodes } from '../../../placement/index.ts'
import type { StateView, Write } from '../../../state/index.ts'

const memoryOf = ({ status }: Node): number => status.capacity?.memoryBytes ?? 0

/** The nodes to copy, largest first. Going through all of them spreads the twins over the racks. */
export function twinsOf(state: StateView, count: number): string[] {
  const nodes = state.nodes
    .sortedIds()
    .map((name) => state.nodes.get(name)!)
    .filter((node) => node.status.phase === 'Online' && takesNewWork(node))
    .sort((a, b) => memoryOf(b) - memoryOf(a))

  if (nodes.length === 0) return []
  return Array.from({ length: count }, (_, index) => nodes[index % nodes.length]!.meta.name)
}

/** The records of `count` twins, with their pools, hardware and bridges. */
export function twinWrites(state: StateView, count: number): Write[] {
  return twinsOf(state, count).flatMap((original, index): Write[] => {
    // Ties between nodes go by their order, and new servers mostly have the last names.
    const node = `~${String(index).padStart(2, '0')}`
    const twin = newNodes(state, { names: [node], profile: `like:${original}`, labels: {} })
    const bridges = state.table('ovsBridge')

    return [
      { kind: 'node', id: node, value: twin.nodes!.get(node) },
      ...Array.from(twin.inventory!, ([id, value]): Write => ({ kind: 'inventory', id, value })),
      ...Array.from(twin.pools!, ([id, pool]): Write => {
        const value = { ...pool, meta: { ...pool.meta, uid: id } }
        return { kind: 'pool', id, value }
      }),
      ...bridges.idsWithPrefix(`${original}/`).map((id): Write => {
        const bridge = bridges.get(id)!
        const value = { ...bridge, spec: { ...bridge.spec, node } }
        return { kind: 'ovsBridge', id: `${node}/${bridge.meta.name}`, value }
      }),
    ]
  })
}
