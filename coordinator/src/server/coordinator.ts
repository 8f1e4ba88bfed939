/** Starts a coordinator: its leadership terms and its network endpoints. */

import { join } from 'node:path'
import type { KeelsonError } from '@keelson/shared/errors'
import { createAuthority } from '@keelson/shared/pki'
import { type Clock, createSerialQueue, sleep } from '@keelson/shared/runtime'
import type { Term } from '../api/index.ts'
import { createPlacementWorker } from '../placement-worker/index.ts'
import type { StateView } from '../state/index.ts'
import { openUploads } from '../store/uploads/index.ts'
import { timeCommits, trackScrapes } from '../telemetry/metrics/index.ts'
import { createMetricsHistory } from '../telemetry/metrics-history/index.ts'
import { writeAdminContext, writeAdminContextAsStandby } from './admin-context.ts'
import type { CoordinatorDeps } from './dependencies.ts'
import { type CoordinatorEndpoints, openEndpoints } from './endpoints.ts'
import type { LastKnownTerm } from './last-known-state.ts'
import { openLastRevision } from './last-revision.ts'
import { startLeaderHandover } from './leader-handover.ts'
import { createTermSelector } from './listener.ts'
import { startRollbackLoop } from './rollback-loop.ts'
import { createStoreOpener } from './store-opener.ts'
import { DEFAULT_LIMITS, runInTerm, startTerms, type Terms } from './terms.ts'

/** A coordinator that serves. */
export interface Coordinator {
  readonly port: number
  /** Resolves when it can never lead again, because a newer version has written the records. */
  readonly outdated: Promise<KeelsonError>
  stop(): Promise<void>
}

/** How often a coordinator that has no state yet looks for one. */
const RECALL_INTERVAL_MS = 100

/**
 * Starts on an open data directory, and resolves once it is the leader. Until then it listens as a
 * standby, and serves its last known state on request.
 */
export async function startCoordinator(deps: CoordinatorDeps): Promise<Coordinator> {
  const { options, data, clock, rng, log } = deps
  const given = new AbortController()
  const outdated = Promise.withResolvers<KeelsonError>()
  let front: CoordinatorEndpoints | undefined
  let terms: Terms | undefined
  const { address, leader, open, recall, register, turnAt } = await createStoreOpener(deps)
  const commits = timeCommits()
  const scrapes = trackScrapes(clock, options.metricsListen !== '')
  const readings = createMetricsHistory(join(data.path, 'readings'), rng)
  const aside = createPlacementWorker()
  const { ask } = aside
  const lastRevision = await openLastRevision(data.path, clock)
  const starting = startTerms({
    clock,
    rng,
    log,
    limits: DEFAULT_LIMITS,
    checked: options.checked,
    auditRetention: { days: options.auditDays },
    ask,
    readings,
    uploads: openUploads(join(data.path, 'images')),
    isScraped: scrapes.isScraped,
    isRolledBack: lastRevision.isRolledBack,
    signal: given.signal,
    openStore: async (signal) => commits.watch(await open(signal)),
    createAuthority: (clusterId) =>
      createAuthority({ clock, rng, name: `Keelson ${clusterId.slice(0, 8)}` }),
    onServing: (serving) => front?.health.set(serving),
    onOutdated: outdated.resolve,
  })

  const term = (): Term | undefined => (terms?.isLeading() ? terms.current() : undefined)

  // Each write may create a token, so they take turns.
  const inTurn = createSerialQueue()
  const renewAdminContext = (leading: Term): Promise<void> =>
    inTurn(() => writeAdminContext(leading, deps, front!))

  const rollbacks = startRollbackLoop(deps, { lastRevision, recall, renewAdminContext, term })

  try {
    const state = await firstState(starting, recall, clock)
    deps.onLoaded?.()

    const opened = await openEndpoints(
      deps,
      state,
      createTermSelector(() => terms, recall, data.path),
      {
        ask,
        commits,
        leader,
        readings,
        recall,
        register,
        noteScrape: scrapes.noteScrape,
        term,
      },
    )

    front = opened
    await writeAdminContextAsStandby(recall, starting, deps, opened)

    const started = await starting
    terms = started
    opened.health.set(started.isLeading())
    opened.noteStart(clock.now() - (turnAt() ?? deps.startedAt))

    const written = runInTerm(started, clock, renewAdminContext)

    // If the first term ends too early, this coordinator may stay a standby.
    const recallAsStandby: LastKnownTerm = () => (started.isLeading() ? undefined : recall())
    await writeAdminContextAsStandby(recallAsStandby, written, deps, opened)
    await written

    const handover = address ? startLeaderHandover(deps, started, address) : undefined
    return {
      port: opened.port,
      outdated: outdated.promise,
      async stop() {
        aside.close()
        await Promise.all([handover?.stop(), rollbacks.stop(), opened.close()])
        await started.stop()
        await data.close()
      },
    }
  } catch (error) {
    given.abort(error)
    aside.close()
    await rollbacks.stop()
    await front?.close()
    await starting.then(
      (started) => started.stop(),
      () => undefined,
    )
    throw error
  }
}

/** The state of the first term, or what is known of the cluster before it begins. */
async function firstState(
  starting: Promise<Terms>,
  recall: LastKnownTerm,
  clock: Clock,
): Promise<StateView> {
  const isStarted = starting.then(() => true)
  for (;;) {
    const state = recall()?.pipeline.state
    if (state?.authority.has('ca')) return state

    if (await Promise.race([isStarted, sleep(clock, RECALL_INTERVAL_MS).then(() => false)])) {
      return runInTerm(await starting, clock, ({ pipeline }) => pipeline.state)
    }
  }
}
