/**
 * Computes and applies deltas between two desired states of a node. The sender diffs whole states,
 * so it need not know which record affects which item. The receiver rebuilds the whole state before
 * using it.
 */
import { KeelsonError } from '../errors/index.ts'
import type { DesiredDelta, DesiredItem, DesiredState } from '../gen/model/index.ts'
import { sameData } from './same-data.ts'

/** The delta from `base` to `next`, which belong to the same node. */
export function deltaBetween(base: DesiredState, next: DesiredState): DesiredDelta {
  const unnamed = new Set([
    ...removedUids(base.pools, next.pools, uidOfItem),
    ...removedUids(base.replicas, next.replicas, uidOfReplica),
    ...removedUids(base.snapshots, next.snapshots, uidOfItem),
    ...removedUids(base.items ?? [], next.items ?? [], uidOfItem),
  ])

  // Objects can share a UID, as an image does with the snapshot that it was copied from. The
  // receiver drops everything with an unnamed or changed UID, so what remains is sent again.
  const changed = <T>(before: readonly T[], now: readonly T[], uidOf: (item: T) => string): T[] => {
    const known = Map.groupBy(before, uidOf)
    return [...Map.groupBy(now, uidOf)].flatMap(([uid, group]) =>
      unnamed.has(uid) || !sameData(known.get(uid), group) ? group : [],
    )
  }

  const pools = changed(base.pools, next.pools, uidOfItem)
  const replicas = changed(base.replicas, next.replicas, uidOfReplica)
  const snapshots = changed(base.snapshots, next.snapshots, uidOfItem)
  const items = changed(base.items ?? [], next.items ?? [], uidOfItem)
  return {
    baseGeneration: base.generation,
    next: withItems({ ...next, pools, replicas, snapshots }, items),
    unnamed: [...unnamed],
  }
}

function removedUids<T>(
  before: readonly T[],
  now: readonly T[],
  uidOf: (item: T) => string,
): string[] {
  const kept = new Set(now.map(uidOf))
  return before.map(uidOf).filter((uid) => !kept.has(uid))
}

/**
 * The next full desired state. Raises OUT_OF_RANGE if the delta does not apply to `base`; a full
 * desired state is then needed.
 */
export function withDelta(base: DesiredState | undefined, delta: DesiredDelta): DesiredState {
  const { baseGeneration, next, unnamed } = delta
  if (base?.generation !== baseGeneration) {
    throw new KeelsonError(
      'OUT_OF_RANGE',
      `received a delta for desired-state generation ${baseGeneration}, but this session has ` +
        `${base?.generation ?? 'none'}`,
    )
  }

  const gone = new Set(unnamed)

  const merged = <T>(
    before: readonly T[],
    news: readonly T[],
    uidOf: (item: T) => string,
    nameOf: (item: T) => string,
  ): readonly T[] => {
    if (news.length === 0 && gone.size === 0) return before

    const replaced = new Set([...gone, ...news.map(uidOf)])
    const kept = before.filter((item) => !replaced.has(uidOf(item)))

    // The desired state is sorted by name.
    return [...kept, ...news].sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))
  }

  const whole = {
    ...next,
    pools: merged(base.pools, next.pools, uidOfItem, ({ name }) => name),
    replicas: merged(base.replicas, next.replicas, uidOfReplica, ({ volume }) => volume),
    snapshots: merged(base.snapshots, next.snapshots, uidOfItem, ({ name }) => name),
  }

  const kindAndUid = ({ kind, uid }: DesiredItem) => `${kind}/${uid}`
  return withItems(whole, merged(base.items ?? [], next.items ?? [], uidOfItem, kindAndUid))
}

/** The desired state with these items; an empty list is omitted. */
function withItems(document: DesiredState, items: readonly DesiredItem[]): DesiredState {
  const { items: _, ...rest } = document
  return items.length === 0 ? rest : { ...rest, items }
}

const uidOfItem = ({ uid }: { readonly uid: string }) => uid
const uidOfReplica = ({ volumeUid }: { readonly volumeUid: string }) => volumeUid
