/** Ends a waiting period of the simulation early once the cluster has nothing left to do. */
import type { World } from './world.ts'

const STEP_MS = 2_000
/** Longer than the healing delay, and than the periods of the agents and the healing controller. */
const IDLE_MS = 16_000

/**
 * Runs for `limitMs`, or until `problems` finds none and nothing has been stored for a while.
 * A problem therefore always gets the whole time to go away.
 */
export async function runUntilIdle(
  world: World,
  limitMs: number,
  problems: () => readonly string[],
): Promise<void> {
  let idleMs = 0
  for (let elapsedMs = 0; elapsedMs < limitMs; elapsedMs += STEP_MS) {
    const revision = world.state()?.revision
    await world.clock.run(STEP_MS)
    idleMs = revision !== undefined && revision === world.state()?.revision ? idleMs + STEP_MS : 0
    if (idleMs >= IDLE_MS && !world.waitsInFull && problems().length === 0) return
  }

  // A queue of large resyncs can outlast the limit although nothing hangs.
  for (let extraMs = 0; extraMs < limitMs; extraMs += IDLE_MS) {
    if (!isResyncing(world) || problems().length === 0) return

    await world.clock.run(IDLE_MS)
  }
}

function isResyncing({ hosts }: World): boolean {
  return hosts
    .flatMap(({ replicated }) => replicated.list())
    .some(({ peers }) => peers.some(({ replication }) => replication === 'SyncTarget'))
}
