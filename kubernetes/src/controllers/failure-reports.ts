/** Tells the coordinator which controllers keep failing, so that the cluster status shows them. */
import type { ControllerFailure } from '@keelson/shared/api'
import { errorChain } from '@keelson/shared/errors'
import type { Controller } from './controller.ts'
import type { Queue } from './queue.ts'

const PERIOD_MS = 30_000
const MESSAGE_CHARACTERS = 1_000

/** The queues of each running set of controllers, by controller. */
export type RunningQueues = Set<ReadonlyMap<string, Queue>>

/** Creates the controller; it has one key. */
export function createFailureReporter(
  running: RunningQueues,
  now: () => number,
  report: (failures: ControllerFailure[]) => Promise<unknown>,
): Controller {
  function describe([controller, queue]: readonly [string, Queue]): ControllerFailure[] {
    const failure = queue.oldestFailure()
    if (!failure) return []

    const message = `${failure.key}: ${errorChain(failure.error)}`.slice(0, MESSAGE_CHARACTERS)
    const failingSeconds = Math.max(0, Math.floor((now() - failure.since) / 1_000))
    return [{ controller, message, failingSeconds }]
  }

  return {
    name: 'failure-reports',
    follow: (look) => look('all'),
    async reconcile() {
      await report([...running].flatMap((queues) => [...queues].flatMap(describe)))
      return PERIOD_MS
    },
  }
}
