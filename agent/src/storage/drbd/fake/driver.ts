/**
 * The ReplicationDriver for simulated DRBD. It shares planning, validation and reporting with the
 * real driver; only the kernel is simulated.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'
import { applicableConfig } from '../absent-peers.ts'
import { isConfigured } from '../applied-config.ts'
import { allowsTwoPrimaries, newRecord, requireFreeName, stepRetryKey } from '../context.ts'
import type { ReplicationDriver, ResourceConfig, ResourceState } from '../driver.ts'
import { backingBytes } from '../metadata-size.ts'
import { planResourceStep, type ResourcePlanInput } from '../plan.ts'
import type { ResourceRecord } from '../records.ts'
import { hashResourceConfig, renderResource } from '../render.ts'
import { listResources } from '../resource-state.ts'
import { createRetryTracker, longestBackoffMs, type RetryTracker } from '../retries.ts'
import { requireSynced } from '../suspend.ts'
import { requireDrbdSupport, whyUnsupported } from '../versions.ts'
import { type Fabric, type FakeKernel, getReplicaGroup, type Lease } from './replica-group.ts'
import { settleReplicaGroup } from './settle.ts'
import { demote, FAKE_STEPS, type FakeResourceContext, takeDown } from './steps.ts'
import { toKernelResource } from './view.ts'

/** One call, as fault hooks see it. */
export interface FakeReplicationCall {
  readonly method: 'ensureResource' | 'demoteResource' | 'removeResource' | 'suspend'
  /** The volume's UID; for `suspend`, that of the first volume. */
  readonly uid: string
}

/** Options of one driver. A restarted agent creates a new driver. */
export interface FakeReplicationOptions {
  /** Called shortly after the node's resources change. */
  readonly onChange?: () => void
  /** Runs before each call; may wait, and fails the call by throwing. */
  readonly beforeCall?: (call: FakeReplicationCall) => Promise<void> | void
  /** Runs after a call's effect and before its reply: a crash between the two, by throwing. */
  readonly afterCall?: (call: FakeReplicationCall) => Promise<void> | void
}

/** Where consumers find simulated volumes, replicated or not. */
const DEVICES = '/dev/fake'

/** A driver over `kernel`. */
export function createFakeDriver(
  fabric: Fabric,
  kernel: FakeKernel,
  options: FakeReplicationOptions,
): ReplicationDriver {
  const { onChange } = options
  const { profile, clock, rng } = fabric
  const attempts = createRetryTracker(clock, rng, () => {
    if (onChange && kernel.watchers.has(onChange)) onChange()
  })
  if (onChange) kernel.watchers.add(onChange)

  async function call<R>(callInfo: FakeReplicationCall, effect: () => R | Promise<R>): Promise<R> {
    await options.beforeCall?.(callInfo)
    if (!kernel.powered) throw new KeelsonError('CANCELLED', `${kernel.node} has no power`)

    const result = await effect()
    await options.afterCall?.(callInfo)
    return result
  }

  return {
    abilities: profile.abilities,
    backingBytes: (sizeBytes) => backingBytes(profile.kind, sizeBytes),
    list: () => listFakeResources(fabric, kernel),
    pendingChange: (config) =>
      whyUnsupported(profile, config) ??
      planResourceStep(planInputOf(fabric, kernel, attempts, config))?.text,
    isConfigured(desired) {
      const { uid } = desired
      return isConfigured(desired, profile, kernel.records.get(uid), findView(fabric, kernel, uid))
    },
    async ensureResource(config, { signal } = {}) {
      signal?.throwIfAborted()
      requireDrbdSupport(profile, config)
      requireFreeName([...kernel.records.values()], config)
      const callInfo = { method: 'ensureResource', uid: config.uid } as const
      await call(callInfo, () => reconcileResource(fabric, kernel, attempts, config))
    },
    demoteResource: (uid) =>
      call({ method: 'demoteResource', uid }, () => {
        const group = getReplicaGroup(fabric, uid)
        const member = group.members.get(kernel.node)
        if (member?.primary) demote({ fabric, group }, member)
      }),
    removeResource: (uid) =>
      call({ method: 'removeResource', uid }, () => {
        const group = getReplicaGroup(fabric, uid)
        const member = group.members.get(kernel.node)
        if (member) takeDown({ fabric, group }, member)

        kernel.records.delete(uid)
      }),
    read: async (uid) => listFakeResources(fabric, kernel).get(uid),
    async suspend(uids, leaseMs) {
      const callInfo = { method: 'suspend', uid: uids[0] ?? '' } as const
      const releases = await call(callInfo, () =>
        Promise.all(uids.map((uid) => suspendWrites(fabric, kernel, uid, leaseMs))),
      )

      const resume = async () => releases.map((release) => release()).every(Boolean)
      try {
        for (const uid of uids) {
          requireSynced(kernel.records.get(uid)!, findView(fabric, kernel, uid)!)
        }
      } catch (error) {
        await resume()
        throw error
      }

      return { resume }
    },
    async stop() {
      attempts.stop()
      if (onChange) kernel.watchers.delete(onChange)
    },
  }
}

/** The node's resources as a driver reports them. */
export function listFakeResources(
  fabric: Fabric,
  kernel: FakeKernel,
): ReadonlyMap<string, ResourceState> {
  const records = [...kernel.records.values()]
  const uids = new Map(records.map(({ name, uid }) => [name, uid]))
  return listResources({
    records: { all: () => records },
    watch: { find: (name) => findView(fabric, kernel, uids.get(name) ?? '') },
    deviceDirectory: DEVICES,
  })
}

function findView(fabric: Fabric, kernel: FakeKernel, uid: string) {
  const group = getReplicaGroup(fabric, uid)
  const member = group.members.get(kernel.node)
  return member && toKernelResource(fabric, group, member)
}

/** The last computed hash for each resource of a node, by UID. */
const fingerprints = new WeakMap<FakeKernel, Map<string, { inputs: object; hash: string }>>()

/** Cached, because simulations constantly hash the same configuration. */
function fingerprintOf(fabric: Fabric, kernel: FakeKernel, desired: ResourceConfig): string {
  const { profile } = fabric
  const twoPrimaries = allowsTwoPrimaries(fabric, desired)
  const sizeBytes = Math.max(desired.sizeBytes, kernel.records.get(desired.uid)?.sizeBytes ?? 0)
  const config = { ...desired, sizeBytes }

  const known = fingerprints.get(kernel) ?? new Map()
  const inputs = [profile, twoPrimaries, config]
  const cached = known.get(config.uid)
  if (cached && sameData(cached.inputs, inputs)) return cached.hash

  const text = renderResource(config, { profile, hostName: kernel.node, twoPrimaries })
  const hash = hashResourceConfig(text, profile)
  fingerprints.set(kernel, known.set(config.uid, { inputs, hash }))
  return hash
}

function planInputOf(
  fabric: Fabric,
  kernel: FakeKernel,
  attempts: RetryTracker,
  desired: ResourceConfig,
): ResourcePlanInput {
  const view = findView(fabric, kernel, desired.uid)
  const config = applicableConfig(desired, view)
  return {
    config,
    profile: fabric.profile,
    twoPrimaries: allowsTwoPrimaries(fabric, config),
    record: kernel.records.get(config.uid),
    configHash: fingerprintOf(fabric, kernel, config),
    kernel: view,
    isDue: (step) => attempts.isDue(stepRetryKey(config.uid, step)),
  }
}

/** Runs the planned steps, each at most once. A repeated step has to wait for the next call. */
function reconcileResource(
  fabric: Fabric,
  kernel: FakeKernel,
  attempts: RetryTracker,
  config: ResourceConfig,
): void {
  const { uid } = config
  const stepsRun = new Set<string>()
  for (;;) {
    const situation = planInputOf(fabric, kernel, attempts, config)
    const step = planResourceStep(situation)?.step
    if (step === undefined || stepsRun.has(step)) return

    stepsRun.add(step)

    const resource: FakeResourceContext = {
      fabric,
      kernel,
      config: situation.config,
      situation,
      group: getReplicaGroup(fabric, uid),
      hashOf: (other) => fingerprintOf(fabric, kernel, other),
      remember(change: Partial<ResourceRecord>) {
        const record = kernel.records.get(uid) ?? newRecord(config)
        kernel.records.set(uid, { ...record, ...change })
      },
    }

    const key = stepRetryKey(uid, step)
    const hadEffect = FAKE_STEPS[step](resource)
    if (hadEffect) attempts.forget(key)
    else attempts.recordAttempt(key, longestBackoffMs(config, step))
  }
}

/** Suspends writes on this node; resolves when in-flight writes have completed. */
function suspendWrites(
  fabric: Fabric,
  kernel: FakeKernel,
  uid: string,
  leaseMs: number,
): Promise<() => boolean> {
  const group = getReplicaGroup(fabric, uid)
  const member = group.members.get(kernel.node)
  if (!member) throw new KeelsonError('NOT_FOUND', `volume ${uid} has no replicated device here`)

  member.lease?.timer.cancel()
  return new Promise((resolve, reject) => {
    const lease: Lease = {
      timer: fabric.clock.after(leaseMs, () => {
        release()
        reject(new KeelsonError('DEADLINE_EXCEEDED', 'writes were still under way'))
      }),
      drained: () => resolve(release),
    }

    const release = () => {
      if (member.lease !== lease) return false

      lease.timer.cancel()
      member.lease = undefined
      settleReplicaGroup(fabric, group)
      return true
    }

    member.lease = lease
    settleReplicaGroup(fabric, group)
  })
}
