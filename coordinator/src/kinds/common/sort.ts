import type { DesiredItem, ObservedItem } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { Draft } from './draft.ts'
import type { HostItem } from './host-item.ts'

/** Everything that a host is told about one thing. */
export interface Told {
  /** Of the thing itself. */
  readonly uid: string
  readonly items: readonly DesiredItem[]
  /** Differs when an item does. */
  readonly sum: string
}

/** A sort of things that hosts carry. */
export interface Sort {
  /** Hosts that have to have it. */
  hostsOf(state: StateView, name: string): readonly string[]
  /** What a host that has it is told; undefined for what is not there. */
  toldOf(state: StateView, name: string, node: string): Told | undefined
  /** What a host is told that has to let go of it, beside that. */
  partingOf?(state: StateView, name: string): object
  /** A host gets it, and may begin with it at once. */
  given?(draft: Draft, item: HostItem): void
  /** A host says how it fares; `item` is how it fared before. */
  seen?(draft: Draft, item: HostItem, seen: ObservedItem): void
  /** A host has nothing of it any more. */
  gone(draft: Draft, item: HostItem): void
}

/** Items with their sum. */
export function toldWith(uid: string, items: readonly DesiredItem[]): Told {
  return { uid, items, sum: sumOf(JSON.stringify(items)) }
}

/** FNV-1a twice: enough to see that a text is another one. */
function sumOf(text: string): string {
  let [a, b] = [0x811c9dc5, 0x01000193]
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    a = Math.imul(a ^ code, 0x01000193)
    b = Math.imul(b ^ code, 0x85ebca6b)
  }
  return [a, b].map((sum) => (sum >>> 0).toString(16)).join('')
}
