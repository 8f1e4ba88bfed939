/** Controller that marks nodes Offline when their heartbeats stop, and stops waiting for them. */
import type { Clock } from '@keelson/shared/runtime'
import { type Admission, type NodePresence, planContinuation, SETTINGS } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'

/** What the controller needs. */
export interface LivenessDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
  readonly presence: (node: string) => NodePresence | undefined
  /** Closes the session of a node that was marked offline. */
  readonly expel: (node: string) => void
  /** A node silent for longer is offline, unless the setting node.offline-after was changed. */
  readonly livenessTimeoutMs: number
  /** Time for nodes to reconnect after startup, or after losing their standby coordinator. */
  readonly startGraceMs: number
}

const ACTOR = 'controller/node-liveness'

/** The interval between checks. */
export const LIVENESS_PERIOD_MS = 1_000
/** A look that comes this much after the one before was held up by the coordinator itself. */
const STALL_MS = 3 * LIVENESS_PERIOD_MS
/** While so many that were awaited are heard between two looks, others are still to be let in. */
const CROWD = 20

/**
 * After the coordinator itself has stalled, heartbeats may be unread, so every node's timeout
 * starts again.
 */
export function createLivenessController(options: LivenessDeps): () => Promise<void> {
  const { pipeline, admission, clock, presence } = options
  let startedAt = clock.now()
  let listeningSince = startedAt
  let lookedAt = startedAt
  let unheardBefore = 0
  let crowdedAt = Number.NEGATIVE_INFINITY

  return async () => {
    const now = clock.now()
    // The process stalled or the clock was changed, so the gap does not count against the nodes.
    if (now < lookedAt || now - lookedAt > STALL_MS) {
      startedAt += now - lookedAt
      listeningSince = now
    }

    lookedAt = now

    const livenessTimeoutMs = timeoutMsOf(options)
    const suspects = suspectsOf({ ...options, livenessTimeoutMs })
    const unheard = suspects.filter(isAwaited).length
    if (unheardBefore - unheard >= CROWD) crowdedAt = now

    unheardBefore = unheard
    if (now - startedAt < options.startGraceMs) return

    const seenAt = (node: string) => presence(node)?.lastSeenAt ?? startedAt

    // All at one moment: while one verdict is written down the others go on talking.
    const silent = suspects.flatMap((suspect) => {
      const { cutOffAt = Number.NEGATIVE_INFINITY, heardAt, name } = suspect
      if (Math.abs(now - cutOffAt) < options.startGraceMs) return []

      // It may be waiting for its turn behind thousands of others.
      if (Math.abs(now - crowdedAt) < livenessTimeoutMs && isAwaited(suspect)) return []

      const lastSeenAt = heardAt ?? startedAt
      const silentMs = now - Math.max(lastSeenAt > now ? 0 : lastSeenAt, listeningSince)
      return silentMs > livenessTimeoutMs ? [{ name, lastSeenAt, silentMs }] : []
    })

    for (const { name, lastSeenAt, silentMs } of silent) {
      if (seenAt(name) !== lastSeenAt) continue

      await pipeline.submit(
        admission.plain('SetNodePhase', ACTOR, {
          node: name,
          phase: 'Offline',
          reason: `no heartbeat for ${(silentMs / 1000).toFixed(1)} s`,
        }),
      )

      // Only a Hello brings a node back online, so even a merely slow session must send a new one.
      options.expel(name)
    }

    for (const step of planContinuation(pipeline.state)) {
      await pipeline.submit(admission.plain('ContinueWithoutNodes', ACTOR, { step }))
    }

    lookedAt = clock.now()
  }
}

function timeoutMsOf({ livenessTimeoutMs, pipeline }: LivenessDeps): number {
  const setting = SETTINGS.nodeOfflineAfterMs
  const valueMs = setting.read(pipeline.state)
  return valueMs === setting.default ? livenessTimeoutMs : valueMs
}

/** A node that is marked online but has stopped sending heartbeats. */
interface Suspect {
  readonly name: string
  readonly heardAt: number | undefined
  readonly cutOffAt: number | undefined
}

function suspectsOf({ clock, livenessTimeoutMs, pipeline, presence }: LivenessDeps): Suspect[] {
  const { nodes } = pipeline.state
  const suspects: Suspect[] = []
  for (const name of nodes.sortedIds()) {
    const seen = presence(name)
    // Rereads the clock, because a throttled node counts as seen at the time of the query.
    const agoMs = clock.now() - (seen?.lastSeenAt ?? Number.NEGATIVE_INFINITY)
    if (agoMs >= 0 && agoMs <= livenessTimeoutMs) continue

    if (nodes.get(name)!.status.phase === 'Online') {
      suspects.push({ name, heardAt: seen?.lastSeenAt, cutOffAt: seen?.cutOffAt })
    }
  }

  return suspects
}

/** Whether it has to dial, by no fault of its own. */
function isAwaited({ cutOffAt, heardAt }: Suspect): boolean {
  return heardAt === undefined || cutOffAt !== undefined
}
