/**
 * Follows the watch of a resource kind. When it has to list again, it reports the resources that
 * were deleted in the meantime, which a listing alone would not.
 */
import { WatchType } from '../api/index.ts'
import type { WatchResponse } from '../contract/index.ts'
import { KeelsonError } from '../errors/index.ts'
import { type Follow, follow } from './follow.ts'

const { WATCH_TYPE_BOOKMARK, WATCH_TYPE_DELETED } = WatchType

/** How to open a watch, and where to begin. */
export type WatchSource<Step> = Omit<Follow<Step>, 'position' | 'endsListing' | 'onListing'>

/** Every change. Raises OUT_OF_RANGE only if the changes since `from` were never available. */
export async function* followWatch<Step extends WatchResponse>(
  source: WatchSource<Step>,
): AsyncGenerator<Step, void, undefined> {
  /** The last step of each resource that the caller may hold, by UID. */
  const known = new Map<string, Step>()
  // The caller has listed by itself. From this version on, `known` has all that it holds.
  const knownFrom = source.from === 0n ? 0n : await listInto(known, source)
  let reached = source.from
  let listing: Step[] | undefined

  function onListing(): void {
    if (reached < knownFrom) {
      throw new KeelsonError('OUT_OF_RANGE', `changes after version ${reached} are not available`, {
        reason: 'compacted',
        details: ['list again and watch from there, or watch from version 0'],
      })
    }

    listing = known.size > 0 ? [] : undefined
  }

  for await (const step of followSteps(source, onListing)) {
    if (step.resourceVersion > reached) reached = step.resourceVersion

    listing?.push(step)
    if (listing && step.type !== WATCH_TYPE_BOOKMARK) continue

    // Deletions go first, because a listed resource may have the name of a deleted one.
    const steps = listing ? [...deletions(known, listing), ...listing] : [step]
    listing = undefined

    for (const one of steps) {
      remember(known, one)
      yield one
    }
  }
}

function followSteps<Step extends WatchResponse>(
  source: WatchSource<Step>,
  onListing: () => void,
): AsyncIterable<Step> {
  return follow<Step>({
    ...source,
    onListing,
    position: ({ resourceVersion }) => resourceVersion,
    endsListing: ({ type }) => type === WATCH_TYPE_BOOKMARK,
  })
}

/** Returns the version from which `known` is complete. */
async function listInto<Step extends WatchResponse>(
  known: Map<string, Step>,
  source: WatchSource<Step>,
): Promise<bigint | number> {
  for await (const step of followSteps({ ...source, from: 0n }, () => known.clear())) {
    remember(known, step)
    if (step.type !== WATCH_TYPE_BOOKMARK) continue

    // A version in the future is from before the cluster was restored.
    if (step.resourceVersion >= source.from) return step.resourceVersion
    break
  }

  return Number.POSITIVE_INFINITY
}

function deletions<Step extends WatchResponse>(
  known: ReadonlyMap<string, Step>,
  listing: readonly Step[],
): Step[] {
  const listed = new Set(listing.map(uidOf))
  return [...known]
    .filter(([uid]) => !listed.has(uid))
    .map(([, last]) => ({ ...last, type: WATCH_TYPE_DELETED, resourceVersion: 0n }))
}

function remember<Step extends WatchResponse>(known: Map<string, Step>, step: Step): void {
  const uid = uidOf(step)
  if (uid === undefined) return
  if (step.type === WATCH_TYPE_DELETED) known.delete(uid)
  else known.set(uid, step)
}

/** The resource is in a field that is named after its kind. */
function uidOf(step: WatchResponse): string | undefined {
  return Object.values(step).find((value) => value?.meta)?.meta.uid
}
