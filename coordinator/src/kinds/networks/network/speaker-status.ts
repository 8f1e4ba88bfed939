/** Derives the status of an external network's BGP speakers. */
import type { BgpSpeaker } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { assignmentRecordId } from '../../common/assignment.ts'
import { isOnline } from '../../common/lookup.ts'
import { speakersOf } from './bgp-speakers.ts'
import type { NetworkRecord } from './records.ts'
import { speakerAddressing } from './speaker-addresses.ts'

/** What each speaker last reported. */
export function speakerStatuses(state: StateView, network: NetworkRecord): readonly BgpSpeaker[] {
  return speakersOf(state, network).map((node) => {
    const { addresses, problem } = speakerAddressing(state, network, node)
    const silent = (message: string): BgpSpeaker => ({
      node,
      addresses,
      announcing: false,
      message,
    })
    if (!isOnline(state, node)) return silent('the node is offline')

    const id = assignmentRecordId(node, { kind: 'bgp', name: network.meta.name })
    const report = state.table('hostItem').get(id)
    if (report?.phase !== 'Ready') return silent(problem || report?.message || 'not set up yet')

    return { node, addresses, announcing: true, message: report.message }
  })
}
