/** The ReplicationDriver for real DRBD. */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import {
  type Clock,
  createKeyedQueue,
  type Rng,
  systemClock,
  systemRng,
  type Timer,
} from '@keelson/shared/runtime'
import { createFreezingRunner, syncFilesystems } from '../pools/index.ts'
import { applicableConfig } from './absent-peers.ts'
import { isConfigured } from './applied-config.ts'
import { createBringUp } from './bring-up.ts'
import { createConfigFiles, writeHostInclude } from './config-files.ts'
import { repairConfigLinks } from './config-links.ts'
import { demoteRecorded, expireDualPrimary, removeRecorded } from './configure.ts'
import { type ConnectionGate, startConnectionGate } from './connection-gate.ts'
import {
  allowsTwoPrimaries,
  createResourceContext,
  type DrbdContext,
  renderDesiredConfig,
  requireFreeName,
  stepRetryKey,
} from './context.ts'
import type { ReplicationDriver, ResourceCallOptions, ResourceConfig } from './driver.ts'
import { watchKernel } from './kernel/index.ts'
import { type DrbdNode, thisNode } from './kernel-module.ts'
import { watchLinkSpeeds } from './link-speeds.ts'
import { backingBytes } from './metadata-size.ts'
import { type PendingResourceStep, planResourceStep } from './plan.ts'
import { openRecords } from './records.ts'
import { startRecoveryLoop } from './recovery.ts'
import { listResources } from './resource-state.ts'
import { createRetryTracker } from './retries.ts'
import { STEPS } from './steps.ts'
import { createSuspensions } from './suspend.ts'
import { createDrbdTools } from './tools.ts'
import { requireDrbdSupport, whyUnsupported } from './versions.ts'

export interface DrbdDriverOptions {
  readonly runner: CommandRunner
  /** Directory of configurations and records, created if missing; survives reboots. */
  readonly stateDirectory: string
  /** Directory of the volumes' stable device paths, shared with the storage drivers. */
  readonly deviceDirectory: string
  /** The file that points the host's tools to the configurations. Default: none. */
  readonly hostInclude?: string
  /** Default: the local node. */
  readonly host?: DrbdNode
  readonly clock?: Clock
  readonly rng?: Rng
  /** Called when the state changes on its own, which may change the pending steps. */
  readonly onChange?: () => void
  readonly warn?: (message: string) => void
}

const KERNEL_STATE_TIMEOUT_MS = 10_000
const RETRY_MS = 5_000

/**
 * Returns the DRBD tools with which to run `suspend-io` on a minor, so that a file system mounted
 * on it is flushed and frozen when I/O stops.
 */
async function prepareToolsForSuspend(
  { profile, runner, tools }: Pick<DrbdContext, 'profile' | 'runner' | 'tools'>,
  minor: number,
): Promise<DrbdContext['tools']> {
  const devices = [`/dev/drbd${minor}`]
  if (profile.freezesOnSuspend) {
    // `suspend-io` freezes the file system itself and cannot be interrupted meanwhile, so flush
    // first to keep that short.
    await syncFilesystems(runner, devices)
    return tools
  }

  // Older modules do not freeze, so run the tools with any mounted file system frozen.
  const freezingRunner = await createFreezingRunner(runner, devices)
  return freezingRunner ? createDrbdTools(freezingRunner) : tools
}

/**
 * Creates the DRBD driver: loads the kernel module, reads the stored resource records, and starts
 * following kernel events. Throws FAILED_PRECONDITION, naming the missing requirement, if the node
 * has no usable DRBD.
 */
export async function createDrbdDriver(options: DrbdDriverOptions): Promise<ReplicationDriver> {
  const { runner, stateDirectory, deviceDirectory, clock = systemClock, hostInclude } = options
  const warn = options.warn ?? (() => undefined)
  const node = options.host ?? thisNode(runner)

  const profile = await node.prepare()
  const gateTable = await node.findGateTable?.()
  const records = await openRecords(stateDirectory)
  const tools = createDrbdTools(runner)
  const files = createConfigFiles(stateDirectory, tools)
  for (const record of records.all()) {
    await repairConfigLinks(files, record).catch((error) => warn(errorChain(error)))
  }

  // An upgrade can change the script without changing any resource.
  await files.writeHandlerScript().catch((error) => warn(errorChain(error)))

  // Let the host's own drbdadm find the agent's resource files.
  const includeProblem = hostInclude && (await writeHostInclude(hostInclude, stateDirectory))
  if (includeProblem) warn(includeProblem)

  const linkSpeedWatch = await watchLinkSpeeds(clock, node.readLinkSpeeds, warn)
  const watch = watchKernel({
    tools,
    clock,
    follow: (onLine) => node.follow(['events2', '--statistics'], onLine),
    onChange() {
      // Resume I/O that was left suspended. Events arrive only after `suspensions` is set below.
      suspensions.resumeLeftOver()
      void gate?.update()
      options.onChange?.()
    },
    onHelper: (resource, helper) => {
      if (helper === 'split-brain') warn(`DRBD detected a split brain of volume ${resource}`)
    },
    onComplete() {
      suspensions.resumeLeftOver()
      void gate?.update()
    },
    warn,
  })

  const context: DrbdContext = {
    runner,
    clock,
    profile,
    get hostName() {
      return node.name
    },
    linkSpeeds: linkSpeedWatch.speeds,
    deviceDirectory,
    tools,
    toolsForSuspend: (minor) => prepareToolsForSuspend({ profile, runner, tools }, minor),
    findHolders: node.findHolders,
    files,
    records,
    watch,
    attempts: createRetryTracker(clock, options.rng ?? systemRng, options.onChange),
    reconnecting: new Set(),
    bringUp: createBringUp(clock, tools, files),
    warn,
  }

  const suspensions = createSuspensions(context)
  const gate = gateTable && startConnectionGate(context, gateTable)
  await watch.until(() => watch.isComplete(), KERNEL_STATE_TIMEOUT_MS)
  return assembleDriver(context, suspensions, gate, linkSpeedWatch.stop)
}

/**
 * Builds the driver's methods, and starts its two background tasks: ending expired dual-primary
 * mode and recovering stuck resources. A queue serializes the changes to each resource.
 */
function assembleDriver(
  context: DrbdContext,
  suspensions: ReturnType<typeof createSuspensions>,
  gate: ConnectionGate | undefined,
  stopLinkWatch: () => void,
): ReplicationDriver {
  const { profile, records, watch } = context
  const queue = createKeyedQueue(Number.POSITIVE_INFINITY)
  const dualPrimaryExpiry = startDualPrimaryExpiry(context, queue.run)
  const stopRecovery = startRecoveryLoop(context, queue.run)

  /** Queues a change that needs only the resource's record. Does nothing without a record. */
  function changeRecorded(
    uid: string,
    change: typeof removeRecorded,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    return queue.run(uid, async () => {
      const record = records.get(uid)
      if (record === undefined) return

      await awaitKernelState(context, signal)
      await change(context, record, signal)
    })
  }

  return {
    abilities: profile.abilities,
    backingBytes: (sizeBytes) => backingBytes(profile.kind, sizeBytes),
    list: () => (watch.isComplete() ? listResources(context) : undefined),
    pendingChange(config) {
      gate?.note(config)

      // An unsupported configuration counts as pending, so that `ensureResource` runs and throws.
      if (whyUnsupported(profile, config) !== undefined) return whyUnsupported(profile, config)
      return watch.isComplete() ? planNextStep(context, config)?.text : undefined
    },
    isConfigured: (desired) =>
      watch.isComplete() &&
      isConfigured(desired, profile, records.get(desired.uid), watch.find(desired.name)),
    async ensureResource(config, call = {}) {
      requireDrbdSupport(profile, config)

      // Even a failed call may have enabled dual-primary mode, so always schedule its expiry.
      await queue
        .run(config.uid, () => reconcileResource(context, gate, config, call))
        .finally(dualPrimaryExpiry.follow)
    },
    demoteResource: (uid, call) => changeRecorded(uid, demoteRecorded, call?.signal),
    removeResource: (uid, call) => changeRecorded(uid, removeRecorded, call?.signal),
    async read(uid) {
      const record = records.get(uid)
      const isUp = record !== undefined && watch.find(record.name) !== undefined
      const kernel = isUp ? await watch.read(record.name) : undefined
      // Build the state as `list` does, but from the fresh reading instead of the event stream.
      return record && listResources({ ...context, watch: { find: () => kernel } }).get(uid)
    },
    suspend: (uids, leaseMs) => suspensions.begin(uids, leaseMs),
    async stop() {
      stopLinkWatch()

      // A background task could otherwise bring up a resource that is taken down later.
      await Promise.all([dualPrimaryExpiry.stop(), stopRecovery(), suspensions.end(), gate?.stop()])
      context.attempts.stop()
      await watch.stop()
    },
  }
}

/** Gathers a resource's desired and actual state, and returns its next step, if it needs any. */
function planNextStep(
  context: DrbdContext,
  desired: ResourceConfig,
): PendingResourceStep | undefined {
  const kernel = context.watch.find(desired.name)
  const config = applicableConfig(desired, kernel)
  return planResourceStep({
    config,
    profile: context.profile,
    configHash: renderDesiredConfig(context, config).hash,
    twoPrimaries: allowsTwoPrimaries(context, config),
    record: context.records.get(config.uid),
    kernel,
    isDue: (step) => context.attempts.isDue(stepRetryKey(config.uid, step)),
  })
}

/** Throws ALREADY_EXISTS if the name belongs to another volume or an unmanaged DRBD resource. */
function checkName({ records, watch }: DrbdContext, { uid, name, provisioned }: ResourceConfig) {
  requireFreeName(records.all(), { name, uid })

  // A running resource without a record belongs to another program, unless this replica is known to
  // have been in use on this node before (`provisioned`).
  const isUpWithoutRecord = records.get(uid) === undefined && watch.find(name) !== undefined
  if (isUpWithoutRecord && !provisioned) {
    throw new KeelsonError(
      'ALREADY_EXISTS',
      `DRBD resource ${name} exists and is not managed by Keelson`,
    )
  }
}

/** Waits for the kernel's full state. Until then, a resource that is up would appear missing. */
async function awaitKernelState({ watch }: DrbdContext, signal?: AbortSignal): Promise<void> {
  if (!(await watch.until(() => watch.isComplete(), KERNEL_STATE_TIMEOUT_MS, signal))) {
    throw new KeelsonError('UNAVAILABLE', 'DRBD has not reported its state yet')
  }
}

/**
 * Plans and runs steps until the resource needs none. Also stops if a step is planned a second
 * time, so that a step without effect cannot loop; the next call tries it again.
 */
async function reconcileResource(
  context: DrbdContext,
  gate: ConnectionGate | undefined,
  config: ResourceConfig,
  { signal }: ResourceCallOptions,
): Promise<void> {
  await awaitKernelState(context, signal)
  checkName(context, config)

  const resource = createResourceContext(context, config, signal)
  const stepsRun = new Set<string>()
  for (;;) {
    signal?.throwIfAborted()
    await awaitKernelState(context, signal)

    const next = planNextStep(context, config)
    if (next === undefined || stepsRun.has(next.step)) return

    stepsRun.add(next.step)
    gate?.note(config)
    resource.config = applicableConfig(config, resource.kernel())
    await STEPS[next.step](resource)

    // The gate must stand before the first write, and a frozen writer's peers wait for its hold.
    if (['holdResume', 'promote', 'setQuorum'].includes(next.step)) await gate?.update()
  }
}

/**
 * Starts a timer that turns dual-primary mode off for each resource at its deadline. DRBD refuses
 * that while two primaries remain, so failures are retried. Call the returned `follow` whenever a
 * deadline may have changed.
 */
function startDualPrimaryExpiry(
  context: DrbdContext,
  runExclusive: (uid: string, task: () => Promise<void>) => Promise<void>,
) {
  const { clock, records, warn } = context
  let timer: Timer | undefined
  let runningExpiry: Promise<unknown> = Promise.resolve()
  let isStopped = false

  /** Replaces the timer. Each run waits for the previous run to end. */
  function expireAfter(delayMs: number): void {
    timer?.cancel()
    if (isStopped) return

    timer = clock.after(delayMs, () => {
      runningExpiry = runningExpiry.then(expireOverdue)
    })
  }

  /** Sets the timer to the earliest deadline. A deadline of 0 means that the mode is off. */
  function reschedule(): void {
    timer?.cancel()
    const deadlines = records
      .all()
      .flatMap(({ twoPrimariesUntil: deadline }) => (deadline > 0 ? [deadline] : []))
    if (deadlines.length > 0) expireAfter(Math.max(0, Math.min(...deadlines) - clock.now()))
  }

  /** Ends dual-primary mode for every resource past its deadline, then sets the timer again. */
  async function expireOverdue(): Promise<void> {
    const overdue = records
      .all()
      .filter(({ twoPrimariesUntil: deadline }) => deadline > 0 && deadline <= clock.now())

    let failed = false
    for (const { uid, name } of overdue) {
      await runExclusive(uid, async () => {
        const record = records.get(uid)
        // The deadline may have been extended while this task waited in the queue.
        if (record && record.twoPrimariesUntil <= clock.now()) {
          await expireDualPrimary(context, record)
        }
      }).catch((error) => {
        failed = true
        warn(`volume ${name} may still have two primaries: ${errorChain(error)}`)
      })
    }

    if (failed) expireAfter(RETRY_MS)
    else reschedule()
  }

  reschedule()

  const stop = async () => {
    isStopped = true
    timer?.cancel()
    await runningExpiry
  }

  return { follow: reschedule, stop }
}
