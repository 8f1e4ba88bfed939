/** Selects the nodes that announce an external network's routes, and derives their status. */
import { type BgpSpeaker, parseSelector } from '@keelson/shared/model'
import { bridgeTo } from '../../../placement/index.ts'
import type { StateView } from '../../../state/index.ts'
import { assignmentRecordId } from '../../common/assignment.ts'
import { isOnline } from '../../common/lookup.ts'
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

/** Whether a node's agent knows the item. It reports by itself if BIRD is missing. */
export function canSpeak(state: StateView, node: string): boolean {
  return state.nodes.get(node)?.status.capabilities.includes('bgp') ?? false
}

/** What each speaker last reported. */
export function speakerStatuses(state: StateView, network: NetworkRecord): readonly BgpSpeaker[] {
  return speakersOf(state, network).map((node) => {
    const silent = (message: string): BgpSpeaker => ({ node, announcing: false, message })
    if (!isOnline(state, node)) return silent('the node is offline')
    if (!canSpeak(state, node)) return silent('its agent is too old; run keelson node upgrade')

    const id = assignmentRecordId(node, { kind: 'bgp', name: network.meta.name })
    const report = state.table('hostItem').get(id)
    if (report?.phase !== 'Ready') return silent(report?.message || 'not set up yet')

    return { node, announcing: true, message: report.message }
  })
}
