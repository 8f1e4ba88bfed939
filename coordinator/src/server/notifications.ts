/** Connects the notifier to this coordinator's terms and to the network. */
import type { ReconcileLoop } from '@keelson/shared/runtime'
import { collectFindings, type Term } from '../api/index.ts'
import { sendNotification, startNotifier } from '../telemetry/notifications/index.ts'
import type { CoordinatorDeps } from './dependencies.ts'

/** Sends notifications whenever this coordinator is the leader. */
export function startNotifications(
  { clock, log, rng }: CoordinatorDeps,
  leader: () => Term | undefined,
  caExpiresAt: () => number,
): Pick<ReconcileLoop, 'stop'> {
  return startNotifier({
    clock,
    rng,
    leader,
    send: sendNotification,
    async findings(term) {
      const store = await term.store.status()
      return collectFindings(term, store, { now: clock.now(), caExpiresAt: caExpiresAt() })
    },
    onError: (err) => log.warn({ err }, 'cannot queue notifications; retrying'),
  })
}
