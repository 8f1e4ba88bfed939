/** Decides which divergences have lasted long enough to be findings. */
import type { Divergence } from '../common/convergence.ts'
import type { DivergedResource } from './survey.ts'

/** When each present divergence was first seen. */
export type DivergenceTimes = ReadonlyMap<string, number>

/** Keeps the times of the divergences that continue. `before` is undefined for a new leader. */
export function timeDivergences(
  resources: readonly DivergedResource[],
  before: DivergenceTimes | undefined,
  now: number,
): DivergenceTimes {
  const times = new Map<string, number>()
  for (const resource of resources) {
    for (const divergence of resource.divergences) {
      times.set(keyOf(resource, divergence), startOf(resource, divergence, before, now))
    }
  }

  return times
}

/** The resource's most severe divergence that has outlasted its delay. */
export function overdueDivergence(
  resource: DivergedResource,
  times: DivergenceTimes | undefined,
  now: number,
): Divergence | undefined {
  return resource.divergences.find(
    (divergence) => now - startOf(resource, divergence, times, now) >= (divergence.delayMs ?? 0),
  )
}

function startOf(
  resource: DivergedResource,
  divergence: Divergence,
  times: DivergenceTimes | undefined,
  now: number,
): number {
  // A new leader assumes the earliest possible start. Counting from zero would announce open
  // problems as resolved, and a leader that keeps restarting would never report them.
  const start = times
    ? (times.get(keyOf(resource, divergence)) ?? now)
    : (divergence.since ?? resource.meta.createdAt)

  // The clock may have been set back.
  return Math.min(start, now)
}

function keyOf({ meta, subject }: DivergedResource, { problem }: Divergence): string {
  return `${subject} ${meta.uid} ${problem.reason}`
}
