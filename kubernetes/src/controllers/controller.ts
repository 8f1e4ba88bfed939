/** The controller interface, and the loop that runs controllers. */
import type { KeelsonError } from '@keelson/shared/errors'
import type { Clock, Rng } from '@keelson/shared/runtime'
import { createQueue, type Queue } from './queue.ts'
import { createTimeSlicer } from './time-slicing.ts'

/** Reconciles the objects of one kind. */
export interface Controller {
  /** For the log. */
  readonly name: string
  /** Calls `look` with the key of whatever may lack something: at the beginning all there is. */
  follow(look: (key: string) => void): void
  /**
   * Rereads the state and takes the missing steps. Safe to repeat, or to interrupt at any step. A
   * returned number requeues the key after that many milliseconds.
   */
  reconcile(key: string): Promise<number | undefined>
}

/** What all controllers have in common. */
export interface ControllerRuntime {
  readonly clock: Clock
  readonly rng: Rng
  /** Ends them. */
  readonly signal: AbortSignal
  onFailure(controller: string, key: string, error: KeelsonError, failures: number): void
}

/** Most keys that one controller looks at side by side. */
const CONCURRENCY = 8

/** Lets controllers work until the signal ends them. Returns their queues by name. */
export function runControllers(
  controllers: readonly Controller[],
  { onFailure, ...common }: ControllerRuntime,
): ReadonlyMap<string, Queue> {
  const turns = createTimeSlicer(common.clock)
  const queues = new Map<string, Queue>()
  for (const { follow, name, reconcile } of controllers) {
    const queue = createQueue({
      ...common,
      concurrency: CONCURRENCY,
      look: reconcile,
      turns,
      onFailure: (key, error, failures) => onFailure(name, key, error, failures),
    })

    queues.set(name, queue)
    follow(queue.add)
  }

  return queues
}
