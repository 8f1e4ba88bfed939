/** Records the resources that Kubernetes pods take on a node, which are unavailable to VMs. */
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findNode } from '../../common/lookup.ts'

/** Stores the resource requests of a node's pods. Writes nothing if they are unchanged. */
export function decideReportPodUse(
  state: StateView,
  { node: name, podUse, stamp }: CommandOf<'ReportPodUse'>,
): Decision {
  const node = findNode(state, name)
  const { podUse: before, ...status } = node.status
  const draft = createDraft(state, stamp)
  const isSame =
    before?.cpuMillis === podUse?.cpuMillis && before?.memoryBytes === podUse?.memoryBytes
  if (!isSame) {
    draft.put('node', name, { ...node, status: { ...status, ...(podUse && { podUse }) } })
  }

  return draft.decision({ name })
}
