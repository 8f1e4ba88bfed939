/**
 * Which hosts carry a thing, and how they are told. One more machine in a large network changes a
 * thousand documents, so a controller has them made, a few in each transaction.
 */

import type { DesiredItem, ObservedItem } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { CommandOf } from '../common/command.ts'
import { createDraft, type Decision, type Draft } from '../common/draft.ts'
import { type Carried, type HostItem, hostItemId, subjectOf } from '../common/host-item.ts'
import type { HostSide, OnFault } from '../common/host-side.ts'
import type { Sort } from '../common/sort.ts'
import { networkSort, routerSort } from '../network/sorts.ts'
import { withRecovery } from '../recovery/vms.ts'
import { withLiveMoves } from '../vm/live-moves.ts'
import { machineSort } from '../vm/on-host.ts'

const SORTS: Readonly<Record<Carried['kind'], Sort>> = {
  network: networkSort,
  router: routerSort,
  machine: withRecovery(withLiveMoves(machineSort)),
}

/** A host whose document may have to say something else of a thing. */
export interface Carrier extends Carried {
  readonly node: string
}

/** How a host has to be told; undefined if it was told all there is. */
function nextFor(
  state: StateView,
  { kind, name, node }: Carrier,
  hosts = SORTS[kind].hostsOf(state, name),
): HostItem | undefined {
  const before = state.table('hostItem').get(hostItemId(node, { kind, name }))
  const told = hosts.includes(node) ? SORTS[kind].toldOf(state, name, node) : undefined
  // A VM that was deleted by force has to leave before a new one of its name arrives.
  if (!told || (before && before.uid !== told.uid))
    return before && !before.isLeaving ? { ...before, isLeaving: true } : undefined
  if (state.nodes.get(node)?.meta.deletionRequestedAt !== undefined) return undefined
  const { sum, uid } = told
  if (before && !before.isLeaving && before.told === sum) return undefined
  const fresh = { phase: 'Pending', message: '' } as const
  return { ...fresh, ...before, kind, name, node, uid, isLeaving: false, told: sum }
}

/** Hosts that have to be told something of these things. */
export function untoldOf(state: StateView, things: Iterable<Carried>): readonly Carrier[] {
  return [...things].flatMap((one) => {
    const hosts = SORTS[one.kind].hostsOf(state, one.name)
    return hosts.flatMap((node) => {
      const carrier = { ...one, node }
      return state.nodes.has(node) && nextFor(state, carrier, hosts) ? carrier : []
    })
  })
}

/** Hosts that have to let go of something and were not told. */
export function unwantedItems(state: StateView, onFault?: OnFault): readonly Carrier[] {
  const hosts = new Map<string, ReadonlySet<string>>()
  return [...state.table('hostItem').values()].flatMap(({ isLeaving, kind, name, node }) => {
    const thing = `${kind}/${name}`
    try {
      const wanted = hosts.get(thing) ?? new Set(SORTS[kind].hostsOf(state, name))
      hosts.set(thing, wanted)
      return isLeaving || wanted.has(node) ? [] : { kind, name, node }
    } catch (error) {
      if (!onFault) throw error
      onFault(subjectOf({ kind, name }), error)
      return []
    }
  })
}

/** Has hosts told what they have to know of things that they carry. */
export function decideTellCarriers(
  state: StateView,
  { carriers, stamp }: CommandOf<'TellCarriers'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const one of carriers) {
    const next = nextFor(state, one)
    if (!next) continue
    draft.put('hostItem', hostItemId(one.node, one), next)
    draft.touchNode(one.node)
    if (!next.isLeaving) SORTS[one.kind].given?.(draft, next)
  }
  return draft.decision({ name: '' })
}

/** What hosts are told of what they carry, and say. */
export const carriedItems: HostSide = {
  wanted: (state, node, onFault) =>
    state
      .table('hostItem')
      .idsWithPrefix(`${node}/`)
      .flatMap((id): readonly DesiredItem[] => {
        const item = state.table('hostItem').get(id)!
        try {
          return desiredOf(state, item)
        } catch (error) {
          onFault?.(subjectOf(item), error)
          // Without its items a network would keep its ports and lose their security groups.
          if (!onFault || item.kind === 'network') throw error
          return []
        }
      }),
  record(draft, node, item: ObservedItem) {
    const items = draft.state.table('hostItem')
    const id = items
      .idsWithPrefix(`${node}/${item.kind}/`)
      .find((one) => items.get(one)!.uid === item.uid)
    const before = id && draft.get('hostItem', id)
    if (!id || !before) return
    const { message, phase } = item
    if (phase === 'Absent') {
      if (!before.isLeaving) return
      draft.remove('hostItem', id)
      draft.touchNode(node)
      return SORTS[before.kind].gone(draft, before)
    }
    if (phase !== before.phase || message !== before.message)
      draft.put('hostItem', id, { ...before, phase, message })
    if (!isReplaced(draft, before)) SORTS[before.kind].seen?.(draft, before, item)
  },
}

function desiredOf(state: StateView, item: HostItem): readonly DesiredItem[] {
  const { isLeaving, kind, name, node, uid } = item
  const told = isLeaving ? undefined : SORTS[kind].toldOf(state, name, node)
  if (told?.uid === uid) return told.items
  return [{ kind, uid, intent: 'Absent', spec: SORTS[kind].partingOf?.(state, name) ?? {} }]
}

/** Whether the item is a deleted VM whose name now belongs to another. */
function isReplaced(draft: Draft, { kind, name, uid }: HostItem): boolean {
  return kind === 'machine' && (draft.get('virtualMachine', name)?.meta.uid ?? uid) !== uid
}

/** Forgets one thing that a lost node carried; false if none is left. */
export function forgetCarried(draft: Draft, node: string): boolean {
  const [id] = draft.state.table('hostItem').idsWithPrefix(`${node}/`)
  if (id === undefined) return false
  const item = draft.get('hostItem', id)!
  draft.remove('hostItem', id)
  draft.touchNode(node)
  SORTS[item.kind].gone(draft, item)
  return true
}
