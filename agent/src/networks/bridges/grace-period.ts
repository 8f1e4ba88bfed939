/**
 * Delays problem reports for a bridge whose links have just come up or failed, because the problem
 * may be transient.
 */
import type { Clock } from '@keelson/shared/runtime'
import type { ObservedBridge } from './plan-bridge.ts'

/** Switches that ask for LACP slowly do so every 30 s. */
const SETTLING_MS = 60_000

/** Reports a possibly transient problem as "Pending" until it has lasted a minute. */
export function createGracePeriod(
  clock: Clock,
): (seen: ReadonlyMap<string, ObservedBridge>) => ReadonlyMap<string, ObservedBridge> {
  const since = new Map<string, number>()

  return (seen) => {
    for (const uid of since.keys()) {
      if (!seen.get(uid)?.mayPass) since.delete(uid)
    }

    return new Map(
      [...seen].map(([uid, bridge]) => {
        if (!bridge.mayPass || !bridge.finding) return [uid, bridge]

        const began = since.get(uid) ?? clock.now()
        since.set(uid, began)
        if (clock.now() - began >= SETTLING_MS) return [uid, bridge]
        return [uid, { ...bridge, finding: { ...bridge.finding, phase: 'Pending' } }]
      }),
    )
  }
}
