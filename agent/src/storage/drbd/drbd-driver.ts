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
import { createBringUp } from './bring-up.ts'
import { createConfigFiles, writeHostInclude } from './config-files.ts'
import { repairConfigLinks } from './config-links.ts'
import { expireDualPrimary, removeRecorded } from './configure.ts'
import {
  allowsTwoPrimaries,
  type DrbdContext,
  ensureResourceContext,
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
  /** Directory of the volumes' stable device paths; the one of the storage drivers. */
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

const FIRST_ACCOUNT_MS = 10_000
const RETRY_MS = 5_000

/**
 * Loads the module and watches its events. Throws FAILED_PRECONDITION, naming the missing
 * requirement, if the node has no usable DRBD.
 */
export async function createDrbdDriver(options: DrbdDriverOptions): Promise<ReplicationDriver> {
  const { runner, stateDirectory, deviceDirectory, clock = systemClock, hostInclude } = options
  const warn = options.warn ?? (() => undefined)
  const node = options.host ?? thisNode(runner)
  const profile = await node.prepare()
  const records = await openRecords(stateDirectory)
  const tools = createDrbdTools(runner)
  const files = createConfigFiles(stateDirectory, tools)
  for (const record of records.all()) {
    await repairConfigLinks(files, record).catch((error) => warn(errorChain(error)))
  }

  const problem = hostInclude && (await writeHostInclude(hostInclude, stateDirectory))
  if (problem) warn(problem)

  const links = await watchLinkSpeeds(clock, node.readLinkSpeeds, warn)
  const watch = watchKernel({
    tools,
    clock,
    follow: (onLine) => node.follow(['events2', '--statistics'], onLine),
    onChange() {
      suspensions.resumeLeftOver()
      options.onChange?.()
    },
    onHelper: (resource, helper) => {
      if (helper === 'split-brain') warn(`DRBD detected a split brain of volume ${resource}`)
    },
    onComplete: () => suspensions.resumeLeftOver(),
    warn,
  })

  const context: DrbdContext = {
    runner,
    clock,
    profile,
    get hostName() {
      return node.name
    },
    linkSpeeds: links.speeds,
    deviceDirectory,
    tools,
    async toolsWhileStill(minor) {
      const devices = [`/dev/drbd${minor}`]
      if (profile.freezesOnSuspend) {
        // The kernel's freeze cannot be interrupted, so leave it little to write.
        await syncFilesystems(runner, devices)
        return tools
      }

      const still = await createFreezingRunner(runner, devices)
      return still ? createDrbdTools(still) : tools
    },
    findHolders: node.findHolders,
    files,
    records,
    watch,
    attempts: createRetryTracker(clock, options.rng ?? systemRng),
    reconnecting: new Set(),
    bringUp: createBringUp(clock, tools, files),
    warn,
  }

  const suspensions = createSuspensions(context)
  await watch.until(() => watch.isComplete(), FIRST_ACCOUNT_MS)
  return driverOf(context, suspensions, links.stop)
}

function driverOf(
  context: DrbdContext,
  suspensions: ReturnType<typeof createSuspensions>,
  stopLinkWatch: () => void,
): ReplicationDriver {
  const { profile, records, watch } = context
  const queue = createKeyedQueue(Number.POSITIVE_INFINITY)
  const sharing = watchSharing(context, queue.run)
  const endCare = startRecoveryLoop(context, queue.run)
  return {
    abilities: profile.abilities,
    backingBytes: (sizeBytes) => backingBytes(profile.kind, sizeBytes),
    list: () => (watch.isComplete() ? listResources(context) : undefined),
    lacks(config) {
      if (whyUnsupported(profile, config) !== undefined) return whyUnsupported(profile, config)
      return watch.isComplete() ? lackOf(context, config)?.text : undefined
    },
    async ensureResource(config, call = {}) {
      requireDrbdSupport(profile, config)

      // A call that failed half way may have allowed two primaries all the same.
      await queue.run(config.uid, () => ensure(context, config, call)).finally(sharing.follow)
    },
    removeResource: (uid, { signal } = {}) =>
      queue.run(uid, async () => {
        const record = records.get(uid)
        if (record === undefined) return

        await awaitAccount(context, signal)
        await removeRecorded(context, record, signal)
      }),
    async read(uid) {
      const record = records.get(uid)
      const isUp = record !== undefined && watch.find(record.name) !== undefined
      const kernel = isUp ? await watch.read(record.name) : undefined
      return record && listResources({ ...context, watch: { find: () => kernel } }).get(uid)
    },
    suspend: (uids, leaseMs) => suspensions.begin(uids, leaseMs),
    async stop() {
      stopLinkWatch()

      // A background task could otherwise bring up a resource that is taken down later.
      await Promise.all([sharing.stop(), endCare(), suspensions.end()])
      await watch.stop()
    },
  }
}

function lackOf(context: DrbdContext, config: ResourceConfig): PendingResourceStep | undefined {
  return planResourceStep({
    config,
    profile: context.profile,
    configHash: renderDesiredConfig(context, config).hash,
    twoPrimaries: allowsTwoPrimaries(context, config),
    record: context.records.get(config.uid),
    kernel: context.watch.find(config.name),
    isDue: (step) => context.attempts.isDue(stepRetryKey(config.uid, step)),
  })
}

/** Raises ALREADY_EXISTS when the name belongs to another volume, or to a resource not of ours. */
function checkName({ records, watch }: DrbdContext, { uid, name, provisioned }: ResourceConfig) {
  requireFreeName(records.all(), { name, uid })

  if (records.get(uid) === undefined && watch.find(name) !== undefined && !provisioned) {
    throw new KeelsonError(
      'ALREADY_EXISTS',
      `DRBD resource ${name} exists and is not managed by Keelson`,
    )
  }
}

/** Without the kernel's account a resource that is up looks as if it were not there. */
async function awaitAccount({ watch }: DrbdContext, signal?: AbortSignal): Promise<void> {
  if (!(await watch.until(() => watch.isComplete(), FIRST_ACCOUNT_MS, signal))) {
    throw new KeelsonError('UNAVAILABLE', 'DRBD has not reported its state yet')
  }
}

/** Each step at most once: what has to be done again waits for the next call. */
async function ensure(
  context: DrbdContext,
  config: ResourceConfig,
  { signal }: ResourceCallOptions,
): Promise<void> {
  await awaitAccount(context, signal)
  checkName(context, config)
  const subject = ensureResourceContext(context, config, signal)
  const done = new Set<string>()
  for (;;) {
    signal?.throwIfAborted()
    await awaitAccount(context, signal)

    const lack = lackOf(context, config)
    if (lack === undefined || done.has(lack.step)) return

    done.add(lack.step)
    await STEPS[lack.step](subject)
  }
}

/**
 * Ends dual-primary mode on this node when it expires, even without further calls. DRBD refuses
 * while two primaries remain, so this retries.
 */
function watchSharing(
  context: DrbdContext,
  run: (uid: string, task: () => Promise<void>) => Promise<void>,
) {
  const { clock, records, warn } = context
  let timer: Timer | undefined
  let ending: Promise<unknown> = Promise.resolve()
  let isStopped = false

  const endAfter = (delayMs: number) => {
    timer?.cancel()
    if (isStopped) return

    timer = clock.after(delayMs, () => {
      ending = ending.then(endAll)
    })
  }

  const follow = () => {
    timer?.cancel()
    const ends = records.all().flatMap(({ twoPrimariesUntil: end }) => (end > 0 ? [end] : []))
    if (ends.length > 0) endAfter(Math.max(0, Math.min(...ends) - clock.now()))
  }

  const endAll = async () => {
    const over = records.all().filter(({ twoPrimariesUntil: end }) => end > 0 && end <= clock.now())
    let failed = false
    for (const { uid, name } of over) {
      await run(uid, async () => {
        const record = records.get(uid)
        // The permission may have been renewed in the meantime.
        if (record && record.twoPrimariesUntil <= clock.now()) {
          await expireDualPrimary(context, record)
        }
      }).catch((error) => {
        failed = true
        warn(`volume ${name} may still have two primaries: ${errorChain(error)}`)
      })
    }

    if (failed) endAfter(RETRY_MS)
    else follow()
  }

  follow()

  const stop = async () => {
    isStopped = true
    timer?.cancel()
    await ending
  }

  return { follow, stop }
}
