/** Networks and routers as things that hosts carry. */
import type { ObservedItem } from '@keelson/shared/model'
import type { Draft } from '../common/draft.ts'
import type { HostItem } from '../common/host-item.ts'
import type { Sort } from '../common/sort.ts'
import { endDeletion } from './deletion.ts'
import { toldOfNetwork, toldOfRouter } from './desired-items.ts'
import { recordSilence } from './probing.ts'
import { hostsOf } from './routing.ts'

/** A host gets a network with its first machine there, and hears of every port in it. */
export const networkSort: Sort = {
  hostsOf: (state, name) => hostsOf(state, { kind: 'network', name }),
  toldOf: toldOfNetwork,
  seen: (draft, before, item) => tellFailure(draft, before, item, 'NetworkFailed'),
  gone: (draft, { name }) => endDeletion(draft, { kind: 'network', name }),
}

/** A host gets a router with the first of its networks. */
export const routerSort: Sort = {
  hostsOf: (state, name) => hostsOf(state, { kind: 'router', name }),
  toldOf: toldOfRouter,
  seen(draft, before, item) {
    tellFailure(draft, before, item, 'RouterFailed')
    recordSilence(draft, before, item)
  },
  gone(draft, item) {
    recordSilence(draft, item)
    endDeletion(draft, { kind: 'router', name: item.name })
  },
}

function tellFailure(
  draft: Draft,
  { kind, name, node, phase: before }: HostItem,
  { message, phase }: ObservedItem,
  reason: string,
): void {
  if (phase === 'Failed' && before !== phase)
    draft.event('Warning', reason, `${kind}/${name}`, `${node}: ${message}`)
}
