/** Stores the hardware inventory that nodes report, and its change history. */
import { type HardwareSection, nextHistory, sameData } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findNode } from '../../common/lookup.ts'

/** Removes a node's inventory and its history. */
export function deleteInventory(draft: Draft, node: string): void {
  for (const kind of ['inventory', 'hardwareHistory', 'diskTask'] as const) {
    for (const id of draft.state.table(kind).idsWithPrefix(`${node}/`)) draft.remove(kind, id)
  }
}

/** Stores the hardware sections that have changed, and adds the changes to their history. */
export function decideRecordInventory(
  state: StateView,
  command: CommandOf<'RecordInventory'>,
): Decision {
  const { node, stamp, unseenSince } = command
  findNode(state, node)

  const draft = createDraft(state, stamp)

  // A change happened between these two times. They differ if the node has just reconnected.
  const changeWindow = { lastSeenAt: unseenSince ?? stamp.now, firstSeenAt: stamp.now }
  for (const section of command.sections) {
    const id = `${node}/${section.meta.name}`
    const before = state.inventory.get(id)
    if (before && isSameScanResult(before, section)) continue

    draft.put('inventory', id, section)

    const storedHistory = state.hardwareHistory.get(id)
    const { changes, history } = nextHistory(storedHistory, [before, section], changeWindow)
    if (!sameData(history, storedHistory)) draft.put('hardwareHistory', id, history)
    if (changes.length === 0) continue

    const descriptions = changes.map(({ after, before, part }) => `${part}: ${before} → ${after}`)
    draft.event('Normal', 'HardwareChanged', `node/${node}`, descriptions.join('; '))
  }

  return draft.decision({ name: node })
}

/**
 * Whether two hardware scans have the same content hash, status and gaps (facts that could not be
 * collected). The time and duration of the scans are ignored.
 */
function isSameScanResult({ meta: a }: HardwareSection, { meta: b }: HardwareSection): boolean {
  if (a.sha256 !== b.sha256 || a.status !== b.status) return false
  return sameData(a.gaps, b.gaps)
}
