/** What a host is told of the things on it, and how its reports are taken. */
import { type DesiredItem, type ObservedItem, sameData } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { Draft } from './draft.ts'
import type { OnHostKind, OnHostStatus, Shelf } from './node-resources.ts'

/** Called for a record that is left out because it cannot be processed. */
export type OnFault = (subject: string, error: unknown) => void

/** What dispatch and the reports of hosts need of a kind. */
export interface HostSide {
  /** All that the host is to have, and what it is to take away. */
  wanted(state: StateView, node: string, onFault?: OnFault): readonly DesiredItem[]
  /** Records how one of them fares. */
  record(draft: Draft, node: string, item: ObservedItem): void
  /** Forgets them with their host. */
  forget?(draft: Draft, node: string): void
}

/** The side of the hosts of a kind. */
export function hostSide<K extends OnHostKind>(shelf: Shelf<K>): HostSide {
  const { kind, item: itemOf, noun } = shelf.rules
  return {
    wanted: (state, node) =>
      shelf.idsOn(state, node).map((id) => {
        const thing = shelf.get(state, id)!
        const intent = thing.status.phase === 'Deleting' ? 'Absent' : 'Present'
        return { kind: noun, uid: thing.meta.uid, intent, spec: itemOf(thing) }
      }),
    record(draft, node, item) {
      const id = shelf
        .idsOn(draft.state, node)
        .find((one) => shelf.get(draft.state, one)!.meta.uid === item.uid)
      if (id !== undefined) recordOne(shelf, draft, id, item)
    },
    forget(draft, node) {
      for (const id of shelf.idsOn(draft.state, node)) draft.remove(kind, id)
    },
  }
}

function recordOne<K extends OnHostKind>(
  shelf: Shelf<K>,
  draft: Draft,
  id: string,
  item: ObservedItem,
): void {
  const { kind } = shelf.rules
  const thing = draft.get(kind, id)
  if (!thing) return
  const { node } = thing.spec
  const status = statusAfter(thing.status, item)
  if (status === undefined) {
    draft.remove(kind, id)
    draft.touchNode(node)
    return shelf.tell(draft, 'Deleted', id, `removed from node ${node}`)
  }
  if (sameData(status, thing.status)) return
  shelf.put(draft, id, { ...thing, status })
  if (status.phase === thing.status.phase) return
  if (status.phase === 'Ready') shelf.tell(draft, 'Ready', id, 'made')
  if (status.phase === 'Failed') shelf.tell(draft, 'Failed', id, status.message)
}

/** How a thing fares after a report; undefined for one that was to go and is gone. */
function statusAfter(before: OnHostStatus, item: ObservedItem): OnHostStatus | undefined {
  const { message, phase } = item
  if (before.phase === 'Deleting')
    return phase === 'Absent' ? undefined : { phase: 'Deleting', message }
  return { phase: phase === 'Absent' ? 'Pending' : phase, message }
}
