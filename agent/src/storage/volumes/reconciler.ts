/**
 * The storage reconcile loop: scans pools, plans, starts steps and reports status. Its only inputs
 * are the desired state and the disks.
 */
import type { KeelsonError } from '@keelson/shared/errors'
import type { Logger } from '@keelson/shared/logging'
import type { DesiredState, NodeHypervisor } from '@keelson/shared/model'
import {
  type Clock,
  createSteadyClock,
  type LoopStatus,
  type Rng,
  startReconcileLoop,
  type Timer,
} from '@keelson/shared/runtime'
import type { ProvisionedItem } from '../../ledger/index.ts'
import { type CreateDriver, startRunner } from '../../reconcile/index.ts'
import { createDiskTasks, type DiskTools, NO_DISK_TOOLS } from './disk-tasks.ts'
import { withholdEpoch } from './epochs.ts'
import { createExecutor, type Executor, type StepOutcome } from './executor.ts'
import { createIoSuspender } from './io-suspension.ts'
import { createNodeStorage } from './node-storage.ts'
import { createObservedItemStore, type ObservedItemStore } from './observed-items.ts'
import { performStep, type StepTools } from './perform.ts'
import {
  newlyProvisionedItems,
  planStorage,
  type StoragePlan,
  stepsOf,
  toPoolConfig,
} from './plan.ts'
import type { ReplicaPlanCache } from './plan-cache.ts'
import type { StorageCapabilities } from './plan-context.ts'
import { createPoolScanner, LOW_SPACE_MAX_AGE_MS } from './pool-scanner.ts'
import { createProvisioningRecorder } from './provisioning-recorder.ts'
import { performQuiesced, quiesceAndSuspend, suspendOrPause } from './quiesce.ts'
import { type ItemKey, isProvisioningStep, isStorageStep, type Step } from './step.ts'
import { show, whileConnecting, withProgress } from './step-status.ts'
import { createTransferSource } from './transfer-source.ts'
import { findDisconnectedVolume, volumeAccessByName } from './volume-access.ts'

export interface ReconcilerOptions extends StepTools {
  readonly abilities: StorageCapabilities
  /** Absent where nothing can be done to disks. */
  readonly disks?: DiskTools | undefined
  /** What makes the things of other kinds. */
  readonly itemDrivers?: readonly CreateDriver[] | undefined
  /** The desired state, reread on each pass; if undefined, nothing is changed. */
  readonly desired: () => DesiredState | undefined
  /**
   * Whether the desired state came from a currently connected coordinator. Default: always true.
   */
  readonly isCurrent?: () => boolean
  /** Marks items `provisioned` in the desired state, and resolves once that is durable. */
  readonly recordMade: (items: readonly ProvisionedItem[]) => Promise<void>
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Pick<Logger, 'debug' | 'info' | 'warn' | 'error'>
  /** What is observed has changed. */
  readonly onChange: () => void
  /** Maximum interval between inspections of the node. Default: 15 s. */
  readonly periodMs?: number
}

/** What a reconciler is doing, for `debug` output. */
export interface ReconcilerStatus {
  readonly loop: LoopStatus
  readonly running: readonly string[]
  readonly failed: readonly string[]
}

export interface Reconciler {
  /** Requests a new pass, for example for a new desired state. */
  trigger(): void
  /** Replans after a replication state change, without rescanning the pools. */
  replan(): void
  /** The node's items; undefined until the first inspection. */
  observed(): ObservedItemStore | undefined
  /** The item kinds that this node currently supports. */
  itemKinds(): readonly string[]
  hypervisor(): NodeHypervisor | undefined
  /** Whether the pools have been read and no storage step is running or about to be planned. */
  isIdle(): boolean
  status(): ReconcilerStatus
  /** Aborts what is under way. Volumes stay as they are, attached and in use. */
  stop(): Promise<void>
}

/** How often the trash of a pool is looked at. */
const RECLAIM_MS = 60_000

/** Starts to reconcile; the first pass begins at once. */
export function startReconciler(options: ReconcilerOptions): Reconciler {
  const { abilities, driver, isCurrent = () => true, log, replication, rng } = options
  // Setting the clock back must not delay retries of earlier failures.
  const clock = createSteadyClock(options.clock)
  const itemStore = createObservedItemStore()
  const filesystems = new Map<string, string>()
  const received = new Set<string>()
  const atRest: ReplicaPlanCache = new WeakMap()
  const reclaimedAt = new Map<string, number>()
  let lookedOnce = false
  let isStopped = false
  let isSurveying = false
  let isOfferCurrent = false
  let retry: Timer | undefined
  let soon: Timer | undefined
  let again: Timer | undefined

  const cluster = {
    isCoordinatorConnected: () => isOfferCurrent && isCurrent(),
    standings: () => volumeAccessByName(options.desired(), itemStore.replicas),
    findApart: (volumes: readonly string[], node: string) =>
      findDisconnectedVolume(options.desired(), replication, volumes, node),
  }

  const storage = createNodeStorage(driver, options.desired, itemStore)
  const runnerOptions = { clock, cluster, storage, rng, log, onChange: replanSoon }
  const itemRunner = startRunner(options.itemDrivers ?? [], runnerOptions)
  const quiet = { quiesce: itemRunner.quiesce, desired: options.desired }
  const survey = createPoolScanner({
    driver,
    clock,
    isBusy: () => executor.status().running.length > 0,
    onLateAnswer: () => loop.trigger(),
  })

  const executor: Executor = createExecutor({
    clock,
    rng,
    perform: (step, call) =>
      performQuiesced(step, () => performStep({ ...options, clock }, step, call), quiet),
    // Steps that hang in one pool would take the slots of all pools.
    isDeferred: (step) => isStorageStep(step) && survey.isSlow(step.pool.uid),
    onSettled,
    onProgress: replan,
  })

  const transferSource = createTransferSource({
    desired: options.desired,
    driver,
    executor,
    survey,
  })

  const recorder = createProvisioningRecorder({
    clock,
    rng,
    log,
    recordMade: options.recordMade,
    onSettled: replanSoon,
  })

  const holder = createIoSuspender({
    replication: quiesceAndSuspend(
      suspendOrPause(replication, itemRunner.pause, options.desired),
      quiet,
    ),
    inherited: options.desired()?.holds,
    clock,
    onChange: replan,
  })

  const diskTasks = createDiskTasks({
    tools: options.disks ?? NO_DISK_TOOLS,
    // The coordinator says until when.
    clock: options.clock,
    log,
    onChange: replanSoon,
  })

  function onSettled(step: Step, outcome: StepOutcome): void {
    if (step.type === 'Reclaim') reclaimedAt.set(step.pool.uid, clock.now())

    logOutcome(step, outcome)
    if (step.type === 'MakeFilesystem' && outcome.ok) filesystems.set(step.uid, step.filesystem)
    if (step.type === 'Receive' && !step.snapshot && outcome.ok) received.add(step.transfer.id)

    if (isStorageStep(step)) {
      survey.settled(step, outcome)
      if (survey.isDoubtful(step.pool.uid)) loop.trigger()
    }

    replanSoon()
  }

  /** A plan covers the whole node, so steps that finish together share one replan. */
  function replanSoon(): void {
    soon ??= clock.after(0, replan)
  }

  function logOutcome(step: Step, outcome: StepOutcome): void {
    const pool = isStorageStep(step) ? step.pool.name : undefined
    const fields = { step: step.type, item: step.item, pool, reason: step.reason }
    if (outcome.ok) log[step.type === 'Reclaim' ? 'debug' : 'info'](fields, 'step done')
    else if (outcome.cancelled) log.info(fields, 'step cancelled')
    else log.warn({ ...fields, err: outcome.error }, 'step failed')
  }

  /** Plans with what is known, starts what can start, and reports. */
  function replan(): void {
    soon?.cancel()
    soon = undefined

    const desired = options.desired()

    // Networks do not wait for pools.
    itemRunner.offer(desired?.items ?? [])
    isOfferCurrent = isCurrent()
    if (!lookedOnce) return

    if (desired === undefined) {
      report(undefined, 0)
      return
    }

    holder.offer(desired.holds ?? [])
    diskTasks.offer(desired.diskTasks ?? [])

    const outgoing = desired.transfers?.filter(({ source }) => source.node === desired.node)
    if (!isStopped) options.transfers?.serve(outgoing ?? [], transferSource)

    const planned = planStorage(desired, survey.view(), abilities, {
      isUnconfirmed: !isOfferCurrent,
      reclaimDue: reclaimDue(desired),
      atRest,
      filesystems,
      received,
      replication,
    })

    cancelUnwanted(desired, executor)

    const uncertain = [...planned.pools, ...planned.replicas, ...planned.snapshots]
      .filter((item) => item.uncertain)
      .map(({ item }) => item)

    executor.offer(stepsOf(planned), new Set(uncertain))
    recorder.offer(newlyProvisionedItems(planned))
    scheduleRetry()

    const applied = executor.untried() === 0 ? planned.generation : itemStore.appliedGeneration
    report(planned, applied)
  }

  function report(planned: StoragePlan | undefined, appliedGeneration: number): void {
    const seen = { executor, unrecorded: recorder.failure() }
    const shown = {
      appliedGeneration,
      pools: (planned?.pools ?? []).map((item) => show(item, seen, itemStore.pools)),
      replicas: (planned?.replicas ?? []).map((item) => {
        const replica = whileConnecting(show(item, seen, itemStore.replicas), item, executor)
        const running = executor.running(item.item)?.step
        return withholdEpoch(withProgress(replica, item, executor), running)
      }),
      snapshots: (planned?.snapshots ?? []).map((item) =>
        withProgress(show(item, seen, itemStore.snapshots), item, executor),
      ),
      holds: planned ? holder.observed() : [],
      diskTasks: planned ? diskTasks.observed() : [],
      items: itemRunner.observed(),
    }
    if (!itemStore.update(shown)) return

    itemRunner.volumesChanged()
    options.onChange()
  }

  function reclaimDue(desired: DesiredState): ReadonlySet<string> {
    const isDue = (uid: string) => {
      const last = reclaimedAt.get(uid)
      return last === undefined || clock.now() - last >= RECLAIM_MS
    }

    return new Set(desired.pools.map(({ uid }) => uid).filter(isDue))
  }

  function scheduleRetry(): void {
    retry?.cancel()
    const waits = [executor.nextRetryAt(), recorder.nextRetryAt()].flatMap((retryAt) =>
      retryAt !== undefined && retryAt > clock.now() ? retryAt - clock.now() : [],
    )
    if (waits.length > 0) retry = clock.after(Math.min(...waits), replan)
  }

  const loop = startReconcileLoop({
    name: 'reconcile',
    clock,
    rng,
    periodMs: options.periodMs ?? 15_000,
    onError: (error: KeelsonError) => log.error({ err: error }, 'reconciling failed'),
    async pass(signal) {
      const desired = options.desired()
      // A new desired state is applied with cached listings, because scanning pools can be slow.
      replan()

      const pools = (desired?.pools ?? []).map((pool) => toPoolConfig(desired!, pool))
      isSurveying = true

      const hasLooked = await survey.refresh(pools)
      isSurveying = false
      if (signal.aborted) return

      const first = !lookedOnce
      lookedOnce = true
      if (first || hasLooked) replan()

      again?.cancel()
      if (survey.hasLow()) again = clock.after(LOW_SPACE_MAX_AGE_MS, () => loop.trigger())
      if (first) options.onChange()
    },
  })

  return {
    trigger: loop.trigger,
    replan,
    observed: () => (lookedOnce ? itemStore : undefined),
    itemKinds: itemRunner.capabilities,
    hypervisor: itemRunner.hypervisor,
    isIdle: () => lookedOnce && !soon && !isSurveying && executor.status().running.length === 0,
    status() {
      const { running, failed } = executor.status()
      return {
        loop: loop.status(),
        running: running.map(({ step }) => `${step.type} ${step.item}`),
        failed: failed.map(({ step, error }) => `${step.type} ${step.item}: ${error.message}`),
      }
    },
    async stop() {
      isStopped = true
      retry?.cancel()
      soon?.cancel()
      again?.cancel()

      const parts = [loop, executor, recorder, holder, diskTasks, itemRunner, options.transfers]
      await Promise.all(parts.map((part) => part?.stop()))
    },
  }
}

/** Stops making what is to go. */
function cancelUnwanted(desired: DesiredState, executor: Executor): void {
  const leaving: ItemKey[] = [
    ...absent(desired.pools).map(({ uid }): ItemKey => `pool/${uid}`),
    ...absent(desired.replicas).map(({ volumeUid }): ItemKey => `replica/${volumeUid}`),
    ...absent(desired.snapshots).map(({ uid }): ItemKey => `snapshot/${uid}`),
  ]

  for (const item of leaving) {
    const running = executor.running(item)
    if (running && isProvisioningStep(running.step)) {
      executor.cancel(item, 'its removal was requested')
    }
  }
}

function absent<T extends { readonly intent: string }>(items: readonly T[]): readonly T[] {
  return items.filter(({ intent }) => intent === 'Absent')
}
