/** Selects the nodes that announce an external network's routes. */
import { parseSelector } from '@keelson/shared/model'
import { bridgeTo } from '../../../placement/index.ts'
import type { StateView } from '../../../state/index.ts'
import { hasLink } from './physical.ts'
import type { NetworkRecord } from './records.ts'

/**
 * The speakers in order of name. Their health plays no part: the upstream router is configured with
 * their addresses, and a node that is only cut off from the coordinators should keep announcing.
 */
export function speakersOf(state: StateView, { meta, spec }: NetworkRecord): readonly string[] {
  const { bgp } = spec
  if (!bgp || meta.deletionRequestedAt !== undefined) return []

  const matches = parseSelector(bgp.nodeSelector)
  return state.nodes.sortedIds().filter((name) => {
    const node = state.nodes.get(name)!
    if (node.spec.witness) return false

    const { labels } = node.meta
    return bgp.nodeSelector === '' ? hasLink(state, name, bridgeTo(spec, labels)) : matches(labels)
  })
}
