/** What kinds that hosts act on have in common: what a host is told, says, and leaves behind. */

import { KeelsonError } from '@keelson/shared/errors'
import type { DesiredItem, ObservedItem } from '@keelson/shared/model'
import type { StateView } from '../state/index.ts'
import { forgetCarried } from './carried/carry.ts'
import type { CommandOf } from './common/command.ts'
import { createDraft, type Decision, type Draft } from './common/draft.ts'
import type { OnFault } from './common/host-side.ts'
import { decideForgetNode } from './node/forget.ts'
import { decideDeleteNode } from './node/node.ts'
import { KINDS } from './registry.ts'

const sides = () => KINDS.flatMap(({ hosts }) => hosts ?? [])

/** What the host is to have of kinds that have no list of their own, in order of kind and uid. */
export function desiredItems(
  state: StateView,
  node: string,
  onFault?: OnFault,
): readonly DesiredItem[] {
  const order = ({ kind, uid }: DesiredItem) => `${kind}/${uid}`
  return sides()
    .flatMap((side) => side.wanted(state, node, onFault))
    .toSorted((a, b) => (order(a) < order(b) ? -1 : 1))
}

/** Records how things on a host fare; what nobody knows is ignored. */
export function recordItems(draft: Draft, node: string, items: readonly ObservedItem[]): void {
  for (const item of items) for (const side of sides()) side.record(draft, node, item)
}

/** Forgets a host that carries nothing of any kind. */
export function decideDeleteHost(state: StateView, command: CommandOf<'DeleteNode'>): Decision {
  const decision = decideDeleteNode(state, command)
  const { node } = command
  const things = Map.groupBy(desiredItems(state, node), ({ kind }) => kind)
  if (things.size === 0) return decision
  const carried = [...things].map(
    ([kind, { length }]) => `${length} ${kind}${length > 1 ? 's' : ''}`,
  )
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `node "${node}" still has ${carried.join(' and ')}`,
    {
      reason: 'in-use',
      details: ['delete them first, while its agent runs'],
    },
  )
}

/** Takes some of what stands on a lost host away; what its agent alone kept goes with the host. */
export function decideForgetHost(state: StateView, command: CommandOf<'ForgetNode'>): Decision {
  const decision = decideForgetNode(state, command)
  if (!decision.writes.some(({ kind, value }) => kind === 'node' && value === undefined))
    return decision
  const draft = createDraft(state, command.stamp)
  // A node can carry more than one transaction holds, so these go first, one at a time.
  if (forgetCarried(draft, command.node)) return draft.decision(decision.outcome)
  for (const side of sides()) side.forget?.(draft, command.node)
  return { ...decision, writes: [...decision.writes, ...draft.decision(decision.outcome).writes] }
}
