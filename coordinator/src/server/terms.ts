/**
 * Runs the coordinator's leadership terms. Each opens the store, loads the state and serves. When
 * the store refuses a transaction, memory may be ahead of it, so the term ends and the next one
 * reloads. There is no networking here, so the simulation runs the same code.
 */

import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import type { Logger } from '@keelson/shared/logging'
import { backoffMs, type Clock, type Rng, sleep } from '@keelson/shared/runtime'
import type { CurrentTerm, Term } from '../api/index.ts'
import { createLayerConnections } from '../api/kubernetes-client/index.ts'
import { startControllers } from '../controllers/index.ts'
import { type Admission, planRollback } from '../kinds/index.ts'
import {
  type ArchiveLimits,
  type Archiver,
  startArchiver,
  withArchivedOrders,
} from '../nodes/archive/index.ts'
import { createDispatcher } from '../nodes/dispatch/index.ts'
import { startPowerControl } from '../nodes/power/index.ts'
import { catchUpFleetView, prepareView } from '../placement/index.ts'
import type { RunPlacementQuery } from '../placement-worker/index.ts'
import {
  type CaRecord,
  type ClusterState,
  RECORD_SCHEMAS,
  type RecordSchemas,
  type StateView,
  storedSchemaVersions,
} from '../state/index.ts'
import { nextArchiveSecret } from '../store/archive/index.ts'
import {
  checkSchemaVersions,
  createAdmission,
  createPipeline,
  loadState,
  type Pipeline,
  runYielding,
} from '../store/commit/index.ts'
import type { OwnedStore, Store } from '../store/index.ts'
import type { UploadStore } from '../store/uploads/index.ts'
import {
  type AuditLog,
  type AuditRetention,
  DEFAULT_RETENTION,
  startAuditLog,
} from '../telemetry/audit/index.ts'
import type { MetricsHistory } from '../telemetry/metrics-history/index.ts'

/** How long things may take. */
export interface TermLimits {
  readonly heartbeatIntervalMs: number
  /** A node that is unreachable for longer is marked offline. */
  readonly livenessTimeoutMs: number
  /** Time for nodes to reconnect after a start, before any is marked offline. */
  readonly startGraceMs: number
  readonly keepEvents: number
  readonly keepOperations: number
  /** How long all coordinators must have supported a new schema version before it is written. */
  readonly formSettleMs: number
  /** `DEFAULT_ARCHIVE_LIMITS` unless given. */
  readonly archive?: ArchiveLimits
}

/**
 * A node that stops shows within 10 s: two lost heartbeats, and the check that runs each second.
 */
export const DEFAULT_LIMITS: TermLimits = {
  heartbeatIntervalMs: 2_500,
  livenessTimeoutMs: 7_000,
  startGraceMs: 15_000,
  keepEvents: 10_000,
  keepOperations: 1_000,
  formSettleMs: 60_000,
}

/** A store, and how long it is this coordinator's; without the rest it is for good. */
export type TermStore = Pick<OwnedStore, 'store'> & Partial<OwnedStore<ClusterState>>

export interface TermsOptions {
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Logger
  readonly limits: TermLimits
  readonly checked: boolean
  /** Overrides of `DEFAULT_RETENTION`. */
  readonly auditRetention?: Partial<AuditRetention>
  /** Stores weeks of metrics history; none by default. */
  readonly readings?: MetricsHistory
  /** The image files that scheduled cluster backups include; none by default. */
  readonly uploads?: UploadStore
  /** Whether a monitoring system reads the metrics; unknown by default. */
  readonly isScraped?: (() => boolean) | undefined
  /** Runs slow queries; on this thread by default. */
  readonly ask?: RunPlacementQuery
  /** The schema versions for stored records; this release's by default. */
  readonly forms?: RecordSchemas
  /**
   * Opens the store, as soon as it is this coordinator's. `lost` aborts, with a KeelsonError, when
   * it is not any more; `isHeld` knows it a moment earlier.
   */
  openStore(signal: AbortSignal): Promise<TermStore>
  /** Makes the authority of a new cluster; called only for an empty store. */
  createAuthority(clusterId: string): Promise<CaRecord>
  /** Whether this coordinator has seen a later state than the one that a term begins with. */
  isRolledBack?(state: StateView): boolean
  /** Ends the wait for the first term. */
  readonly signal?: AbortSignal
  /** Called as a term begins to serve, and as it ends. */
  onServing?(serving: boolean): void
  /** Called when no term can follow: a newer version has taken the cluster over meanwhile. */
  onOutdated?(error: KeelsonError): void
}

/** The sequence of terms. */
export interface Terms {
  readonly current: CurrentTerm
  /** Whether there is a present term. */
  isLeading(): boolean
  /** Ends the present term, and stands for election again after the standbys have had time to. */
  stepDown(): void
  /** Ends the present term and begins no other. */
  stop(): Promise<void>
}

/** The polling interval while waiting for the next term. */
const WAITING_MS = 100

/**
 * Runs `act` in the current term, and again in the next if the term ends first, as it can on a busy
 * server. Raises the errors of `act` except UNAVAILABLE, and FAILED_PRECONDITION if no term can
 * follow.
 */
export async function runInTerm<T>(
  { current }: Pick<Terms, 'current'>,
  clock: Clock,
  act: (term: Term) => T | Promise<T>,
): Promise<T> {
  for (;;) {
    try {
      return await act(current())
    } catch (error) {
      if (!isCode(error, 'UNAVAILABLE')) throw error
    }

    await sleep(clock, WAITING_MS)
  }
}

/** Up to this many volumes and VMs, the view is built in one step on first use. */
const FEW = 1_000

/** A term that lived this long was a good one. */
const LONG_TERM_MS = 60_000
const STEP_DOWN_MS = 5_000
const START_ACTOR = 'controller/start'
const RETRY = { initialMs: 200, maximumMs: 5_000 }

/** Starts the first term; what it raises is the caller's, later failures are retried here. */
export async function startTerms(options: TermsOptions): Promise<Terms> {
  const { clock, rng, log } = options
  const abort = new AbortController()
  options.signal?.addEventListener('abort', () => abort.abort(options.signal?.reason))

  let term: RunningTerm | undefined
  let failure: KeelsonError | undefined
  let restarting: Promise<void> | undefined

  /** Terms in a row that did not live long, so that a full disk is not tried in a fast loop. */
  let short = 0
  let begunAt = clock.now()

  function onFailure(error: KeelsonError): void {
    failure = error
    log.error({ err: error }, 'the term has ended; reloading the state')
    beginRestart(0)
  }

  function beginRestart(pauseMs: number): void {
    restarting ??= restart(pauseMs).finally(() => {
      restarting = undefined
    })
  }

  async function restart(pauseMs: number): Promise<void> {
    const ending = term
    term = undefined
    options.onServing?.(false)

    if (ending) {
      await endTerm(ending).catch((err) => log.error({ err }, 'the store did not close well'))
    }

    if (clock.now() - begunAt > LONG_TERM_MS) short = 0

    while (!abort.signal.aborted) {
      try {
        short++
        await sleep(clock, Math.max(pauseMs, backoffMs(short, RETRY, rng)), abort.signal)
        term = await startTerm(options, onFailure, abort.signal)
        begunAt = clock.now()
        failure = undefined
        options.onServing?.(true)
        return
      } catch (error) {
        if (abort.signal.aborted) return

        failure = KeelsonError.from(error, 'UNAVAILABLE', 'the store cannot be opened')
        if (failure.reason === 'newer-records') return options.onOutdated?.(failure)

        log.error({ err: failure }, 'the state cannot be loaded; trying again')
      }
    }
  }

  try {
    term = await startTerm(options, onFailure, abort.signal)
  } catch (error) {
    // Otherwise, background retries would continue after a failed start.
    abort.abort(error)
    throw error
  }

  options.onServing?.(true)
  return {
    isLeading: () => term?.isHeld() === true,
    current() {
      // What a deposed leader remembers may be old.
      if (term?.isHeld()) return term
      if (failure?.reason === 'newer-records') throw failure

      const full = failure?.code === 'RESOURCE_EXHAUSTED'
      throw new KeelsonError(
        full ? 'RESOURCE_EXHAUSTED' : 'UNAVAILABLE',
        whyUnavailable(term !== undefined, failure),
        failure ? { cause: failure, details: [errorChain(failure)] } : {},
      )
    },
    stepDown: () => beginRestart(STEP_DOWN_MS),
    async stop() {
      abort.abort(new KeelsonError('CANCELLED', 'stopping'))
      await restarting
      const ending = term
      term = undefined
      if (ending) await endTerm(ending)
    },
  }
}

function whyUnavailable(hasTerm: boolean, failure: KeelsonError | undefined): string {
  if (failure) return 'the coordinator cannot use its store and is retrying'
  if (hasTerm) return 'the coordinator is waiting for its store to respond'
  return 'this coordinator is a standby, not the leader'
}

interface RunningTerm extends Term {
  isHeld(): boolean
}

async function startTerm(
  options: TermsOptions,
  onFailure: (error: KeelsonError) => void,
  signal: AbortSignal,
): Promise<RunningTerm> {
  const { clock, rng, forms = RECORD_SCHEMAS, log, limits } = options
  const { copy, isHeld = () => true, lost, store } = await options.openStore(signal)
  let hasBegun = false
  let audit: AuditLog | undefined
  let archive: Archiver | undefined
  try {
    await checkSchemaVersions(store.get, forms)
    const state = copy ?? (await loadState(store, forms))
    if (state.volumes.size + state.virtualMachines.size > FEW) await runYielding(prepareView(state))

    const admission = createAdmission({ clock, rng })
    const { checked } = options
    const pipeline = createPipeline({
      store,
      state,
      checked,
      forms,
      term: rng.uuid(),
      auditWrite: (command, decision) => audit?.writeFor(command, decision),
      onDurable: (transaction) => archive?.committed(transaction),
      // Before that it is this function that fails, and its caller who tries again.
      onFailure: (error) => hasBegun && onFailure(error),
    })

    pipeline.feed.subscribe(() => catchUpFleetView(state))
    if (!state.cluster.has('info')) await createCluster(options, pipeline, admission)

    const isRolledBack = options.isRolledBack?.(state)
    await raiseSchema(pipeline, admission, store)

    // This precedes every call and session, so nothing is decided on the old state.
    for (const step of isRolledBack ? planRollback(state, 'coordinator') : []) {
      await pipeline.submit(admission.plain('NoteRollback', START_ACTOR, step))
    }

    lost?.throwIfAborted()
    archive = startArchiver({ pipeline, store, clock, limits: limits.archive })

    const dispatcher = createDispatcher({
      pipeline,
      admission,
      clock,
      heartbeatIntervalMs: limits.heartbeatIntervalMs,
      onError: (node, message) => log.warn({ node, message }, 'session error'),
    })

    const controllers = startControllers({
      store,
      pipeline,
      admission,
      clock,
      rng,
      presence: dispatcher.presence,
      expel: dispatcher.expel,
      async coordinators() {
        // A coordinator that is down must still be able to read the records when it returns.
        const { coordinators = [], registered = [] } = await store.status()
        return [...coordinators, ...registered]
      },
      nextArchiveSecret: () => nextArchiveSecret(state),
      readings: options.readings,
      uploads: options.uploads,
      ask: options.ask,
      ...limits,
      onError: (controller, err) => log.warn({ controller, err }, 'controller failed'),
    })

    lost?.addEventListener('abort', () => onFailure(lost.reason), { once: true })

    const servingSince = clock.now()
    const layers = createLayerConnections(clock)
    const power = startPowerControl({
      pipeline,
      admission,
      clock,
      rng,
      startGraceMs: limits.startGraceMs,
      onError: (err) => log.warn({ err }, 'power control failed'),
    })

    audit = startAuditLog(pipeline, clock, { ...DEFAULT_RETENTION, ...options.auditRetention })
    hasBegun = true
    return {
      archive,
      audit,
      clock,
      rateLimited: new Map(),
      troubledApps: new Map(),
      layerFailures: new Map(),
      isScraped: options.isScraped,
      store,
      pipeline,
      dispatcher: withArchivedOrders(dispatcher, archive),
      layers,
      power,
      controllers,
      admission,
      servingSince,
      isHeld,
    }
  } catch (error) {
    archive?.stop()
    await store.close()

    // After a lost lease or an etcd timeout, a leader stands for election again. Exiting on the
    // first start would add the cost of a restart to a server that is already slow.
    if (!lost || !(lost.aborted || isCode(error, 'DEADLINE_EXCEEDED'))) throw error

    log.warn({ err: error }, 'the term did not start in time; trying again')
    return startTerm(options, onFailure, signal)
  }
}

async function createCluster(
  { createAuthority, rng }: TermsOptions,
  { submit }: Pipeline,
  admission: Admission,
): Promise<void> {
  const clusterId = rng.uuid()
  const authority = await createAuthority(clusterId)
  await submit(admission.plain('InitializeCluster', START_ACTOR, { clusterId, authority }))
}

/**
 * Raises the schema version of a store from before the upgrade window, such as a restored one. This
 * must be the term's first transaction, because all others assume what the window's schemas hold.
 * A new cluster starts in the newest version that all possible leaders can read.
 */
async function raiseSchema(
  { forms, state, submit }: Pipeline,
  admission: Admission,
  store: Store,
): Promise<void> {
  const info = state.cluster.get('info')
  const stored = storedSchemaVersions(info)
  let written = forms.oldestWritable

  // Also true after a crash that followed the cluster's first commit.
  if (state.revision === 1 && !info?.forms) {
    const { coordinators = [] } = await store.status()
    const common = Math.min(forms.newest, ...coordinators.map(({ recordForm }) => recordForm))
    written = Math.max(written, common)
  }

  if (written > stored.written) {
    const next = { oldest: stored.oldest, written }
    await submit(admission.plain('SetRecordForms', START_ACTOR, { forms: next }))
  }
}

async function endTerm(term: Term): Promise<void> {
  const { controllers, dispatcher, layers, pipeline, power, store } = term
  const over = new KeelsonError('UNAVAILABLE', 'this coordinator is no longer the leader')
  dispatcher.stop(over)
  layers.stop(over)
  term.audit?.stop()
  await Promise.all([power.stop(over), controllers.stop(), pipeline.stop()])
  await store.close()
}
