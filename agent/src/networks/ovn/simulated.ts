/** Networks of hosts that do not exist: what is refused is the same, and no packet goes through. */
import type { DesiredItem } from '@keelson/shared/model'
import type { StartMaking } from '../../reconcile/index.ts'
import { KINDS, readDocument } from './desired-state.ts'
import { keepItems } from './item-list.ts'
import { fateOf, NOTHING_KNOWN } from './status.ts'

/** Has every network and port that is wanted at once; nothing is plugged into any. */
export function simulateNetworks(node: string): StartMaking {
  return ({ onChange }) => {
    let items: ReadonlyMap<string, DesiredItem> = new Map()
    return {
      offer(wanted) {
        const before = items
        items = keepItems(items, wanted)
        if (items !== before) onChange()
      },
      observed() {
        const all = [...items.values()]
        // All of them have the address of the machine that plays them.
        const document = { ...readDocument(all, node), unreached: new Map() }
        const known = { ...NOTHING_KNOWN, settled: new Set(all) }
        return all.flatMap((item) => fateOf(item, document, known, node) ?? [])
      },
      kinds: () => KINDS,
      stop: async () => undefined,
    }
  }
}
