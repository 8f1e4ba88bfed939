/**
 * Caches each node's last desired state, so that the next one is built incrementally. A node may
 * have thousands of replicas, of which one has changed.
 */

import { assert } from '@keelson/shared/errors'
import {
  type CoordinatorMessage,
  type DesiredReplica,
  type DesiredState,
  deltaBetween,
  sameData,
} from '@keelson/shared/model'
import type { OnFault } from '../../kinds/index.ts'
import { positionOf, type RecordKind, type StateView } from '../../state/index.ts'
import {
  desiredReplicaOn,
  desiredReplicas,
  desiredWithoutReplicas,
  inNodeOrder,
  isVolumeProvisioned,
} from './desired-state.ts'
import { sealWithRevocations } from './position-seal.ts'
import { fitInMessage } from './size-limit.ts'

/** What a session remembers of its last desired state. */
export interface SentDesiredState {
  /** Without its replicas. */
  rest: DesiredState
  /** By volume name; undefined for a replica that is not sent to the node yet. */
  readonly replicas: Map<string, DesiredReplica | undefined>
  /** Volumes that may say something else by now. */
  stale: Set<string>
}

/** Builds desired states incrementally. */
export interface DesiredStateCache {
  /** A node's next desired state, in full if none was sent before, and the data to cache for it. */
  next(
    node: string,
    onFault: OnFault,
  ): { readonly message: CoordinatorMessage; readonly sent: SentDesiredState }
}

/** Kinds of records that a settled replica is made of, besides its volume and its pool. */
const SHARED_KINDS: ReadonlySet<RecordKind> = new Set(['authority', 'class', 'node'])

export interface DesiredStateCacheOptions {
  readonly state: StateView
  /** Checks every desired state against one computed from scratch. */
  readonly checked: boolean
  readonly sentTo: (node: string) => SentDesiredState | undefined
}

/** The cache follows the state's journal. */
export function createDesiredStateCache({
  checked,
  sentTo,
  state,
}: DesiredStateCacheOptions): DesiredStateCache {
  let position = state.journal.position
  /** Grows whenever any replica may have changed. */
  let era = 0
  const eras = new WeakMap<SentDesiredState, number>()

  function catchUp(): void {
    const changes = state.journal.since(position)
    position = state.journal.position
    if (!changes || changes.some(({ kind }) => SHARED_KINDS.has(kind))) era++

    for (const { id, kind } of changes ?? []) {
      if (kind === 'volume') {
        for (const { node } of state.volumes.get(id)?.status.replicas ?? []) {
          sentTo(node)?.stale.add(id)
        }
      }
    }
  }

  /** Names of the volumes that have to be looked at. */
  function staleOf(sent: SentDesiredState, rest: DesiredState): ReadonlySet<string> {
    const { replicas, stale } = sent
    const present = state.nodeIndex.volumesOn(rest.node)
    if (eras.get(sent) !== era || !sameData(sent.rest.pools, rest.pools)) {
      return new Set([...replicas.keys(), ...present])
    }

    const come = [...stale].filter((name) => present.has(name) && !replicas.has(name))
    // A volume that has left a node no longer references it.
    if (replicas.size + come.length > present.size) {
      for (const name of replicas.keys()) {
        if (!present.has(name)) stale.add(name)
      }
    }

    return stale
  }

  /** Brings `sent` up to date; the replicas of these volumes as they were, and as they are. */
  function renew(sent: SentDesiredState, node: string, names: Iterable<string>) {
    const [before, now]: [DesiredReplica[], DesiredReplica[]] = [[], []]
    const present = state.nodeIndex.volumesOn(node)
    const sorted = inNodeOrder(names)
    sent.stale = new Set()

    for (const name of sorted) {
      const known = sent.replicas.get(name)
      if (known) before.push(known)

      const volume = present.has(name) ? state.volumes.get(name) : undefined
      const replica = volume && desiredReplicaOn(state, volume, node)
      if (replica) now.push(replica)
      if (volume) sent.replicas.set(name, replica)
      else sent.replicas.delete(name)
      if (volume && !isVolumeProvisioned(volume)) sent.stale.add(name)
    }

    return { before, now }
  }

  return {
    next(node, onFault) {
      catchUp()
      const fitted = fitInMessage(state, desiredWithoutReplicas(state, node, onFault), onFault)
      const newest = positionOf(state)
      const rest = newest ? { ...fitted, position: sealWithRevocations(state, newest) } : fitted
      const known = sentTo(node)
      const sent = known ?? { rest, replicas: new Map(), stale: new Set() }
      const { before, now } = renew(sent, node, staleOf(sent, rest))
      const [base, desired] = [
        { ...sent.rest, replicas: before },
        { ...rest, replicas: now },
      ]

      sent.rest = rest
      eras.set(sent, era)
      if (checked) assertWhole(state, sent)

      const message: CoordinatorMessage = known
        ? { type: 'delta', delta: deltaBetween(base, desired) }
        : { type: 'desired', desired }

      return { message, sent }
    },
  }
}

function assertWhole(state: StateView, { replicas, rest: { node } }: SentDesiredState): void {
  const kept = inNodeOrder(replicas.keys()).flatMap((name) => replicas.get(name) ?? [])
  const derived = desiredReplicas(state, node)
  assert(sameData(kept, derived), `the kept document of ${node} has missed a change`)
}
