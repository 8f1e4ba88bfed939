/** The state and the random choices that the actors of one run share. */
import { type Rng, sleep } from '@keelson/shared/runtime'
import type { Cluster } from '../cluster.ts'

/** One seed's cluster while faults occur. */
export interface Run extends Cluster {
  /** Distinguishes the runs of one process. */
  readonly number: number
  /** Aborts when no further fault or command may begin. */
  readonly signal: AbortSignal
  /** The volumes without a VM, and the VMs, on which operations act. */
  readonly volumes: string[]
  readonly vms: string[]
  /** Does not wait for the cluster to recover. */
  readonly isSafetyOnly: boolean
  destroyedNode?: string | undefined
  newName(prefix: string): string
}

/** The workloads and faults of a kind of run. */
export interface Mix {
  /** Default: as in any world. */
  drawDrbd?(rng: Rng): 8 | 9
  drawVms(rng: Rng): string[]

  /** Injects faults and sends commands until the run's signal aborts. */
  startActors(run: Run): Promise<unknown>
}

/** One of the items, which must not be empty. */
export function pick<T>(rng: Rng, items: readonly T[]): T {
  return items[Math.floor(rng.next() * items.length)]!
}

/** A node that has not been destroyed. */
export function anyNode({ world }: Run): string {
  return pick(world.rng, world.hosts).name
}

/** Waits for up to `maxMs`, and no longer than faults occur. */
export function pause({ signal, world }: Run, maxMs: number): Promise<void> {
  return sleep(world.clock, world.rng.next() * maxMs, signal).catch(() => undefined)
}

/** Takes a step after each pause, for as long as faults occur. */
export async function repeat(run: Run, maxGapMs: number, step: () => Promise<void>): Promise<void> {
  for (;;) {
    await pause(run, maxGapMs)
    if (run.signal.aborted) return

    await step()
  }
}

/**
 * Swarm testing: a seed uses only some of the choices, each repeated by its weight. Using all of
 * them in every seed would make long sequences of the same few too rare.
 */
export function drawSubset<T>(rng: Rng, choices: readonly T[], chance: number): T[] {
  const chosen = [pick(rng, choices), ...choices.filter(() => rng.next() < chance)]
  return chosen.flatMap((choice) => Array<T>(pick(rng, [1, 1, 2, 4])).fill(choice))
}
