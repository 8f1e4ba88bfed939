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
import { withholdConfigured, withholdEpoch } from './epochs.ts'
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
import { needsTrashSpace } from './pool-capacity.ts'
import { createPoolScanner, LOW_SPACE_MAX_AGE_MS } from './pool-scanner.ts'
import { createProvisioningRecorder } from './provisioning-recorder.ts'
import { performQuiesced, quiesceAndSuspend, suspendOrPause } from './quiesce.ts'
import { type ItemKey, isProvisioningStep, isStorageStep, type Step } from './step.ts'
import { whileConnecting, withProgress, withStepStatus } from './step-status.ts'
import { createTransferSource } from './transfer-source.ts'
import { describeDisconnectedVolume, volumeAccessByName } from './volume-access.ts'

export interface ReconcilerOptions extends StepTools {
  readonly abilities: StorageCapabilities
  /** Absent if the agent does not support disk tasks. */
  readonly disks?: DiskTools | undefined
  /** The drivers of non-storage items, such as VMs and networks. */
  readonly itemDrivers?: readonly CreateDriver[] | undefined
  /** The desired state, reread on each pass; if undefined, nothing is changed. */
  readonly desired: () => DesiredState | undefined
  /**
   * Whether the desired state came from a currently connected coordinator. Default: always true.
   */
  readonly isCurrent?: () => boolean
  /** See `ClusterView.isOnHold`. */
  readonly isOnHold?: () => boolean
  /** Marks items `provisioned` in the desired state, and resolves once that is durable. */
  readonly recordMade: (items: readonly ProvisionedItem[]) => Promise<void>
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Pick<Logger, 'debug' | 'info' | 'warn' | 'error'>
  /** Called when the observed state changes. */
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
  /** Aborts running work. Volumes stay attached and in use. */
  stop(): Promise<void>
}

/** How often each pool's trash is cleaned up. */
const RECLAIM_INTERVAL_MS = 60_000
/** The same while the pool needs the space. Trash that is still open survives a cleanup. */
const URGENT_RECLAIM_INTERVAL_MS = 1_000

/**
 * Starts the loop that brings this node to its desired state. Each pass scans the pools, plans and
 * starts storage steps, and updates the reported status. It also hands non-storage items, such as
 * VMs and networks, to their drivers. The first pass begins at once.
 */
export function startReconciler(options: ReconcilerOptions): Reconciler {
  const { abilities, driver, isCurrent = () => true, log, replication, rng } = options
  // Setting the clock back must not delay retries of earlier failures.
  const clock = createSteadyClock(options.clock)
  const itemStore = createObservedItemStore()
  const filesystemByVolumeUid = new Map<string, string>()
  const receivedTransfers = new Set<string>()
  const planCache: ReplicaPlanCache = new WeakMap()
  const lastTrashCleanupAt = new Map<string, number>()

  let hasScannedOnce = false
  let isStopped = false
  let isScanning = false
  // Whether the desired state in the last replan came from a connected coordinator.
  let wasDesiredStateCurrent = false
  let retryTimer: Timer | undefined
  let replanTimer: Timer | undefined
  let lowSpaceTimer: Timer | undefined

  // The drivers of non-storage items query this, for example before they start or migrate a VM.
  const cluster = {
    isCoordinatorConnected: () => wasDesiredStateCurrent && isCurrent(),
    isOnHold: () => options.isOnHold?.() ?? false,
    standings: () => volumeAccessByName(options.desired(), itemStore.replicas),
    findApart: (volumes: readonly string[], node: string) =>
      describeDisconnectedVolume(options.desired(), replication, volumes, node),
  }

  const storage = createNodeStorage(driver, options.desired, itemStore)
  const runnerOptions = { clock, cluster, storage, rng, log, onChange: replanSoon }
  const itemRunner = startRunner(options.itemDrivers ?? [], runnerOptions)

  const quiesceOptions = { quiesce: itemRunner.quiesce, desired: options.desired }
  const scanner = createPoolScanner({
    driver,
    clock,
    isBusy: () => executor.status().running.length > 0,
    onLateScan: () => loop.trigger(),
  })

  const executor: Executor = createExecutor({
    clock,
    rng,
    perform: (step, call) =>
      performQuiesced(step, () => performStep({ ...options, clock }, step, call), quiesceOptions),
    // Steps that hang in one pool would take the slots of all pools.
    isDeferred: (step) => isStorageStep(step) && scanner.isSlow(step.pool.uid),
    onSettled,
    onProgress: replan,
  })

  const transferSource = createTransferSource({
    desired: options.desired,
    driver,
    executor,
    scanner,
  })

  const recorder = createProvisioningRecorder({
    clock,
    rng,
    log,
    recordMade: options.recordMade,
    onSettled: replanSoon,
  })

  const ioSuspender = createIoSuspender({
    replication: quiesceAndSuspend(
      suspendOrPause(replication, itemRunner.pause, options.desired),
      quiesceOptions,
    ),
    inherited: options.desired()?.holds,
    clock,
    onChange: replan,
  })

  const diskTasks = createDiskTasks({
    tools: options.disks ?? NO_DISK_TOOLS,
    // Task deadlines come from the coordinator, so they need the wall clock.
    clock: options.clock,
    log,
    onChange: replanSoon,
  })

  /** Logs a finished step, stores its result for the planner, and schedules a new plan. */
  function onSettled(step: Step, outcome: StepOutcome): void {
    // Even a failed cleanup counts, so that it is next tried at the regular interval.
    if (step.type === 'Reclaim') lastTrashCleanupAt.set(step.pool.uid, clock.now())

    logOutcome(step, outcome)

    if (step.type === 'MakeFilesystem' && outcome.ok) {
      filesystemByVolumeUid.set(step.uid, step.filesystem)
    }

    // A `Receive` without a snapshot copies the volume's own data, which is a transfer's last part.
    if (step.type === 'Receive' && !step.snapshot && outcome.ok) {
      receivedTransfers.add(step.transfer.id)
    }

    if (isStorageStep(step)) {
      scanner.settled(step, outcome)
      if (scanner.needsRescan(step.pool.uid)) loop.trigger()
    }

    replanSoon()
  }

  /** Schedules one replan for the next timer tick, shared by all steps that finish until then. */
  function replanSoon(): void {
    replanTimer ??= clock.after(0, replan)
  }

  function logOutcome(step: Step, outcome: StepOutcome): void {
    const pool = isStorageStep(step) ? step.pool.name : undefined
    const fields = { step: step.type, item: step.item, pool, reason: step.reason }
    if (outcome.ok) log[step.type === 'Reclaim' ? 'debug' : 'info'](fields, 'step done')
    else if (outcome.cancelled) log.info(fields, 'step cancelled')
    else log.warn({ ...fields, err: outcome.error }, 'step failed')
  }

  /** Plans from the cached pool listings, starts the steps that can run, and reports status. */
  function replan(): void {
    replanTimer?.cancel()
    replanTimer = undefined

    const desired = options.desired()

    // Non-storage items, such as networks, do not wait for the first scan of the pools.
    itemRunner.offer(desired?.items ?? [])
    wasDesiredStateCurrent = isCurrent()
    if (!hasScannedOnce) return

    if (desired === undefined) {
      report(/* desired */ undefined, /* plan */ undefined, /* appliedGeneration */ 0)
      return
    }

    // Each `offer` gives a component its complete desired list, from which it starts any new work.
    // `holds` are requests to suspend I/O for snapshots.
    ioSuspender.offer(desired.holds ?? [])
    diskTasks.offer(desired.diskTasks ?? [])

    const outgoing = desired.transfers?.filter(({ source }) => source.node === desired.node)
    if (!isStopped) options.transfers?.serve(outgoing ?? [], transferSource)

    const plan = planStorage(desired, scanner.view(), abilities, {
      isUnconfirmed: !wasDesiredStateCurrent,
      reclaimDue: reclaimDue(desired),
      planCache,
      filesystems: filesystemByVolumeUid,
      received: receivedTransfers,
      replication,
    })

    cancelUnwanted(desired, executor)

    // After a failed step, an item has no step until its pool is rescanned. The executor must keep
    // the failure meanwhile, or the backoff would start over.
    const uncertainItems = [...plan.pools, ...plan.replicas, ...plan.snapshots]
      .filter((item) => item.uncertain)
      .map(({ item }) => item)

    executor.offer(stepsOf(plan), new Set(uncertainItems))
    recorder.offer(newlyProvisionedItems(plan))
    scheduleRetry()

    // A version (generation) of the desired state is applied once all its steps were attempted.
    const wereAllStepsAttempted = executor.untried() === 0
    const applied = wereAllStepsAttempted ? plan.generation : itemStore.appliedGeneration
    report(desired, plan, applied)
  }

  /**
   * Combines each item's planned status with the progress or failure of its step, and stores the
   * result. Notifies the item drivers and the owner of the reconciler if anything has changed.
   */
  function report(
    desired: DesiredState | undefined,
    plan: StoragePlan | undefined,
    appliedGeneration: number,
  ): void {
    const stepState = { executor, unrecorded: recorder.failure() }
    const statuses = {
      appliedGeneration,
      pools: (plan?.pools ?? []).map((item) => withStepStatus(item, stepState, itemStore.pools)),
      replicas: (plan?.replicas ?? []).map((item, index) => {
        const status = withStepStatus(item, stepState, itemStore.replicas)

        // While a step runs, hide transient DRBD states and add the copy progress. Do not
        // acknowledge the desired state's version (epoch) while a promotion from an older version
        // is running.
        const replica = whileConnecting(status, item, executor)
        const runningStep = executor.running(item.item)?.step
        const current = withholdEpoch(withProgress(replica, item, executor), runningStep)
        return withholdConfigured(current, desired?.replicas[index], runningStep)
      }),
      snapshots: (plan?.snapshots ?? []).map((item) =>
        withProgress(withStepStatus(item, stepState, itemStore.snapshots), item, executor),
      ),
      holds: plan ? ioSuspender.observed() : [],
      diskTasks: plan ? diskTasks.observed() : [],
      items: itemRunner.observed(),
    }

    const hasChanged = itemStore.update(statuses)
    if (!hasChanged) return

    itemRunner.volumesChanged()
    options.onChange()
  }

  /** The UIDs of the pools whose trash is due for cleanup. */
  function reclaimDue(desired: DesiredState): ReadonlySet<string> {
    const view = scanner.view()
    const due = desired.pools.filter((pool) => {
      const lastReclaimAt = lastTrashCleanupAt.get(pool.uid)
      const isUrgent = needsTrashSpace(pool, view.get(pool.uid))
      const intervalMs = isUrgent ? URGENT_RECLAIM_INTERVAL_MS : RECLAIM_INTERVAL_MS
      return lastReclaimAt === undefined || clock.now() - lastReclaimAt >= intervalMs
    })

    return new Set(due.map(({ uid }) => uid))
  }

  /** Schedules a replan for when the next backoff of a failed step or record write ends. */
  function scheduleRetry(): void {
    retryTimer?.cancel()
    const delaysMs = [executor.nextRetryAt(), recorder.nextRetryAt()].flatMap((retryAt) =>
      retryAt !== undefined && retryAt > clock.now() ? retryAt - clock.now() : [],
    )
    if (delaysMs.length > 0) retryTimer = clock.after(Math.min(...delaysMs), replan)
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
      isScanning = true

      const mayHaveNewListings = await scanner.refresh(pools)
      isScanning = false
      if (signal.aborted) return

      const isFirstPass = !hasScannedOnce
      hasScannedOnce = true
      if (isFirstPass || mayHaveNewListings) replan()

      lowSpaceTimer?.cancel()

      if (scanner.hasLowSpacePool()) {
        lowSpaceTimer = clock.after(LOW_SPACE_MAX_AGE_MS, () => loop.trigger())
      }

      if (isFirstPass) options.onChange()
    },
  })

  return {
    trigger: loop.trigger,
    replan,
    observed: () => (hasScannedOnce ? itemStore : undefined),
    itemKinds: itemRunner.capabilities,
    hypervisor: itemRunner.hypervisor,
    isIdle: () =>
      hasScannedOnce && !replanTimer && !isScanning && executor.status().running.length === 0,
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
      retryTimer?.cancel()
      replanTimer?.cancel()
      lowSpaceTimer?.cancel()

      const components = [
        loop,
        executor,
        recorder,
        ioSuspender,
        diskTasks,
        itemRunner,
        options.transfers,
      ]

      await Promise.all(components.map((part) => part?.stop()))
    },
  }
}

/** Cancels running provisioning steps of items that are now to be removed, or are retired. */
function cancelUnwanted(desired: DesiredState, executor: Executor): void {
  const itemsToRemove: ItemKey[] = [
    ...absent(desired.pools).map(({ uid }): ItemKey => `pool/${uid}`),
    ...absent(desired.replicas).map(({ volumeUid }): ItemKey => `replica/${volumeUid}`),
    ...absent(desired.snapshots).map(({ uid }): ItemKey => `snapshot/${uid}`),
  ]

  for (const item of itemsToRemove) {
    const running = executor.running(item)
    if (running && isProvisioningStep(running.step)) {
      executor.cancel(item, 'its removal was requested')
    }
  }

  // Creating or growing a backing device can take hours, and a retired replica must go down first.
  for (const { replication, volumeUid } of desired.replicas) {
    if (!replication?.parked) continue

    const item: ItemKey = `replica/${volumeUid}`
    if (executor.running(item)?.step.type === 'EnsureReplica') {
      executor.cancel(item, 'it is retired')
    }
  }
}

function absent<T extends { readonly intent: string }>(items: readonly T[]): readonly T[] {
  return items.filter(({ intent }) => intent === 'Absent')
}
