/** State and helpers shared by the files of the DRBD driver. */
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { sameData } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import type { ConfigFiles } from './config-files.ts'
import type { ResourceConfig } from './driver.ts'
import type { KernelResource, KernelWatch } from './kernel/index.ts'
import type { LinkSpeeds } from './link-speeds.ts'
import type { StepName } from './plan.ts'
import type { RecordStore, ResourceRecord } from './records.ts'
import { hashResourceConfig, renderResource } from './render.ts'
import type { RetryTracker } from './retries.ts'
import type { DrbdTools } from './tools.ts'
import type { DrbdProfile } from './versions.ts'

/** The driver's parts. */
export interface DrbdContext {
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly profile: DrbdProfile
  /** The output of `uname -n`. */
  readonly hostName: string
  readonly linkSpeeds: LinkSpeeds
  readonly deviceDirectory: string
  readonly tools: DrbdTools
  /** Returns tools for `suspend-io`, which needs the device's file systems flushed and frozen. */
  readonly toolsForSuspend: (minor: number) => Promise<DrbdTools>
  /** Mounts and processes that keep a device open. */
  readonly findHolders: (devicePath: string) => Promise<readonly string[]>
  readonly files: ConfigFiles
  readonly records: RecordStore
  readonly watch: KernelWatch
  readonly attempts: RetryTracker
  /** The UIDs of the resources whose connections the recovery loop is replacing. */
  readonly reconnecting: Set<string>
  /** Brings up a resource that is not in the kernel, batched with other queued resources. */
  readonly bringUp: (name: string) => Promise<void>
  readonly warn: (message: string) => void
}

/** One resource during a driver call. */
export interface ResourceContext {
  readonly context: DrbdContext
  /** As applicable at the start of the running step. */
  config: ResourceConfig
  readonly signal: AbortSignal | undefined
  /** Whether the metadata was created or found during this driver call. */
  hasSeenMetadata: boolean
  record(): ResourceRecord
  kernel(): KernelResource | undefined
  /** Updates the resource's record, and resolves once that is durable. */
  remember(change: Partial<ResourceRecord>): Promise<void>
  /** Waits briefly for the kernel to report that a step has taken effect. */
  settle(isDone: (kernel: KernelResource | undefined) => boolean): Promise<boolean>
}

/** How long to wait for a step to take effect. The next driver call sees any later effect. */
export const SETTLE_MS = 3_000

/**
 * Bundles a DRBD resource's configuration with the helpers that the steps of one driver call use:
 *
 * - `record()` returns the agent's stored record of the resource, or a new, unsaved record.
 * - `kernel()` returns the resource's kernel state, or undefined while it is down.
 * - `remember(change)` saves the record with the changed fields.
 * - `settle(isDone)` waits for a kernel state, and returns false on timeout.
 */
export function createResourceContext(
  context: DrbdContext,
  config: ResourceConfig,
  signal?: AbortSignal,
): ResourceContext {
  const { records, watch } = context
  const record = () => records.get(config.uid) ?? newRecord(config)
  const kernel = () => watch.find(config.name)
  return {
    context,
    config,
    signal,
    hasSeenMetadata: false,
    record,
    kernel,
    remember: (change) => records.save({ ...record(), ...change }),
    settle: (isDone) => watch.until(() => isDone(kernel()), SETTLE_MS, signal),
  }
}

/**
 * Builds the record that the agent stores for a new DRBD resource. Its empty values mean that no
 * configuration has been applied, no online verify has started, and dual-primary mode is off.
 */
export function newRecord(config: ResourceConfig): ResourceRecord {
  const { uid, name, minor, sizeBytes } = config
  return {
    uid,
    name,
    minor,
    sizeBytes,
    peers: [],
    configHash: '',
    hasMetadata: false,
    wasUpToDate: false,
    verifyToken: '',
    discarded: false,
    twoPrimariesUntil: 0,
  }
}

/** Whether dual-primary mode is allowed now; it requires synchronous replication. */
export function allowsTwoPrimaries(
  { clock }: Pick<DrbdContext, 'clock'>,
  config: ResourceConfig,
): boolean {
  const { twoPrimariesUntil = 0, protocol } = config.replication
  return protocol === 'C' && twoPrimariesUntil > clock.now()
}

/** The text of a resource file, and its hash. */
interface Rendered {
  readonly text: string
  readonly hash: string
}

/** Cached, because every kernel event compares all resources with their desired configuration. */
const lastRendered = new WeakMap<object, Rendered & { readonly of: unknown }>()

/**
 * Returns the text and hash of a resource's desired configuration file, cached while the inputs are
 * unchanged. The size is never less than the recorded size, because a device must not shrink.
 */
export function renderDesiredConfig(context: DrbdContext, config: ResourceConfig): Rendered {
  const { profile, hostName, records } = context
  const sizeBytes = Math.max(config.sizeBytes, records.get(config.uid)?.sizeBytes ?? 0)
  const twoPrimaries = allowsTwoPrimaries(context, config)
  const linkSpeedMbps = context.linkSpeeds.get(config.replication.address)
  const inputs = [
    { ...config, sizeBytes },
    { profile, hostName, twoPrimaries, linkSpeedMbps, handlerScript: context.files.handlerScript },
  ] as const

  // A cache entry's `of` holds the inputs that it was rendered from.
  const cached = lastRendered.get(config.replication)
  if (cached && sameData(cached.of, inputs)) return cached

  const text = renderResource(...inputs)
  const rendered = { text, hash: hashResourceConfig(text, profile), of: inputs }
  lastRendered.set(config.replication, rendered)
  return rendered
}

/** Runs a drbdadm command on the resource. `options` are passed through to drbdsetup. */
export function drbdadm(
  { context, config, signal }: ResourceContext,
  command: string,
  ...options: string[]
): Promise<string> {
  const args = options.length === 0 ? [command] : ['--', ...options, command]
  return context.tools.adm(context.files.pathOf(config.name), [...args, config.name], { signal })
}

/** The key of a resource's step in the `RetryTracker`. */
export function stepRetryKey(uid: string, step: StepName): string {
  return `${uid} ${step}`
}

/** Raises ALREADY_EXISTS if another volume's resource has the name. */
export function requireFreeName(
  records: readonly ResourceRecord[],
  { name, uid }: Pick<ResourceConfig, 'name' | 'uid'>,
): void {
  const other = records.find((record) => record.name === name && record.uid !== uid)
  if (other) {
    throw new KeelsonError('ALREADY_EXISTS', `${name} is still the name of volume ${other.uid}`)
  }
}
