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

/** Stores hardware sections whose facts changed, and what changed in them. */
export function decideRecordInventory(
  state: StateView,
  command: CommandOf<'RecordInventory'>,
): Decision {
  const { node, stamp, unseenSince } = command
  findNode(state, node)

  const draft = createDraft(state, stamp)
  const seen = { lastSeenAt: unseenSince ?? stamp.now, firstSeenAt: stamp.now }
  for (const section of command.sections) {
    const id = `${node}/${section.meta.name}`
    const before = state.inventory.get(id)
    if (before && sameFinding(before, section)) continue

    draft.put('inventory', id, section)

    const known = state.hardwareHistory.get(id)
    const { changes, history } = nextHistory(known, [before, section], seen)
    if (!sameData(history, known)) draft.put('hardwareHistory', id, history)
    if (changes.length === 0) continue

    const texts = changes.map(({ after, before, part }) => `${part}: ${before} → ${after}`)
    draft.event('Normal', 'HardwareChanged', `node/${node}`, texts.join('; '))
  }

  return draft.decision({ name: node })
}

/** Equal facts, read equally well; when and how long it took does not matter. */
function sameFinding({ meta: a }: HardwareSection, { meta: b }: HardwareSection): boolean {
  if (a.sha256 !== b.sha256 || a.status !== b.status) return false
  return sameData(a.gaps, b.gaps)
}
